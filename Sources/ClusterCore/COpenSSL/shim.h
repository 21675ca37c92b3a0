#pragma once
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <unistd.h>

// OpenSSL 4 hides ASN1_STRING, so Swift imports a pointer to it as another type than with OpenSSL 3. These names fit
// both. Integers, times and bit strings are the same structure.
typedef const ASN1_STRING *quarterdeck_asn1;
typedef ASN1_STRING *quarterdeck_mutable_asn1;
static inline quarterdeck_asn1 quarterdeck_as_asn1(const void *value) { return value; }

// Macros and functions with any number of arguments, which Swift cannot call.

static inline EVP_PKEY *quarterdeck_make_rsa_key(size_t bits) { return EVP_PKEY_Q_keygen(NULL, NULL, "RSA", bits); }
static inline EVP_PKEY *quarterdeck_make_ec_key(const char *curve) { return EVP_PKEY_Q_keygen(NULL, NULL, "EC", curve); }
static inline EVP_PKEY *quarterdeck_make_ed25519_key(void) { return EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"); }

static inline int quarterdeck_names_count(const GENERAL_NAMES *names) { return sk_GENERAL_NAME_num(names); }
static inline const GENERAL_NAME *quarterdeck_names_at(const GENERAL_NAMES *names, int at) { return sk_GENERAL_NAME_value(names, at); }
static inline int quarterdeck_names_add(GENERAL_NAMES *names, GENERAL_NAME *name) { return sk_GENERAL_NAME_push(names, name); }

static inline int quarterdeck_revoked_count(X509_CRL *list) {
    STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(list);
    return entries ? sk_X509_REVOKED_num(entries) : 0;
}
static inline const X509_REVOKED *quarterdeck_revoked_at(X509_CRL *list, int at) {
    return sk_X509_REVOKED_value(X509_CRL_get_REVOKED(list), at);
}

static inline void quarterdeck_free(void *memory) { OPENSSL_free(memory); }

/// SHA-1 without OpenSSL's providers, whose start takes 2 ms. OpenSSL 3 deprecates these functions for that very reason: they bypass the providers.
static inline void quarterdeck_sha1(const void *bytes, size_t count, unsigned char *hash) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
    SHA_CTX context;
    SHA1_Init(&context);
    SHA1_Update(&context, bytes, count);
    SHA1_Final(hash, &context);
#pragma GCC diagnostic pop
}

// TLS

/// @param maximum 0: the newest that the library has.
static inline int quarterdeck_tls_versions(SSL_CTX *context, int minimum, int maximum) {
    return SSL_CTX_set_min_proto_version(context, minimum) && SSL_CTX_set_max_proto_version(context, maximum);
}

static inline void quarterdeck_tls_options(SSL_CTX *context) {
    // Each connection shakes hands in full: one that was resumed would skip the check of its certificates.
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    // An idle connection needs no buffers.
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
}

static inline int quarterdeck_tls_add_to_chain(SSL_CTX *context, X509 *certificate) { return SSL_CTX_add1_chain_cert(context, certificate); }
static inline int quarterdeck_tls_set_name(SSL *connection, const char *host) { return SSL_set_tlsext_host_name(connection, host); }

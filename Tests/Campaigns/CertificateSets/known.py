"""The differences that stay, with their reasons. docs/internals/certificates.md lists them."""

import re
from dataclasses import dataclass

from .programs import Programs
from .verdict import Answer, Comparison, Question

EVERYWHERE = tuple(Question)
FILES = (Question.OWN, Question.CLIENT)
# The lists were measured with Go 1.16 (etcd 3.5.1) and with this version (etcd 3.6.13).
CURRENT_GO = (1, 26)


@dataclass(frozen=True)
class Known:
    reason: str
    # A pattern for one of the set's traits.
    trait: str
    # Quarterdeck's answer.
    ours: Answer
    questions: tuple[Question, ...] = EVERYWHERE
    # A pattern for a second trait that the set must have.
    also: str = ""

    def explains(self, comparison: Comparison) -> bool:
        patterns = (self.trait, self.also)
        has_traits = all(any(re.search(pattern, trait) for trait in comparison.traits) for pattern in patterns)
        return has_traits and comparison.question in self.questions and self.ours is comparison.ours.answer


ON_PURPOSE = [
    Known("Quarterdeck reads a file with a byte order mark", "(certificate|key) file=bom", Answer.ACCEPTS, FILES),
    Known("etcd skips the authority after a byte order mark", "authorities file=bom", Answer.ACCEPTS),
    Known("Quarterdeck reads a revocation list in PEM", "revocation list=pem", Answer.ACCEPTS, (Question.OWN,)),
    Known("Go refuses CA:TRUE that is encoded as 01", "odd form=true-as-01", Answer.ACCEPTS),
    Known("Go refuses a mailbox with a blank below name constraints", "odd form=blank-in-mailbox", Answer.ACCEPTS),
]
OLDER_GO = [
    Known("older Go accepts signatures with SHA-1", "(leaf|intermediate) signature=sha1", Answer.REFUSES),
    Known("older Go accepts RSA keys below 1,024 bits", "key=rsa768", Answer.REFUSES),
    Known("older Go accepts an extension twice", "extension=duplicate", Answer.REFUSES),
    Known("older Go takes a bare * for a wildcard", "bare wildcard", Answer.REFUSES),
    Known("older Go lets a wildcard cover an excluded name", "constraints=-DNS", Answer.REFUSES, also="wildcard"),
    Known("older Go cannot evaluate critical policy rules", "policy rules are critical", Answer.ACCEPTS),
    Known("older Go takes Microsoft's SGC for serverAuth", "purposes=msSGC", Answer.REFUSES, FILES),
    Known(
        "older Go misses the short chain of a cross-signed authority if the long one exceeds pathlen",
        "trusted=cross-signed",
        Answer.ACCEPTS,
        also=r"root basicConstraints=\d",
    ),
]
NEWER_GO = [
    Known("newer Go refuses a negative serial number", "serial=-5", Answer.ACCEPTS),
    Known("newer Go refuses critical key IDs and locations", "ID=critical|critical-access", Answer.ACCEPTS),
    Known("newer Go refuses a UniversalString in a name", "subject=universal", Answer.ACCEPTS),
    Known("newer Go refuses a policy that is listed twice", "odd form=policy-twice", Answer.ACCEPTS),
    Known("newer Go applies the exclusion of x.a.org to *x.a.org", "odd form=partial-wildcard", Answer.ACCEPTS),
    Known("newer Go finds an IPv4-mapped address outside ::/0", "odd form=mapped-address", Answer.ACCEPTS),
    Known("newer Go evaluates policy rules that are not critical", "policy rules are optional", Answer.ACCEPTS),
    Known(
        "newer Go refuses a URI without a host name below any name constraint",
        "extra name=URI:(urn|https://10)",
        Answer.ACCEPTS,
        also=" constraints=",
    ),
]


def known_differences(programs: Programs) -> list[Known]:
    return ON_PURPOSE + (OLDER_GO if programs.go_version < CURRENT_GO else NEWER_GO)

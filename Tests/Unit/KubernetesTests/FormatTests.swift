import Base
import Testing

@testable import QuarterdeckKubernetes

/// The small formats inside objects.
@Suite struct FormatTests {
    /// RFC 4648, section 10.
    @Test(arguments: [("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("fooba", "Zm9vYmE="), ("foobar", "Zm9vYmFy")])
    func base64IsThatOfTheStandard(_ text: String, _ encoded: String) {
        #expect(Base64.text(Array(text.utf8)) == encoded && Base64.pasted(encoded) == Array(text.utf8))
    }

    @Test(arguments: ["Z", "Zg", "Zg=", "Zh==", "Zm9=v", "Zm9v!"]) func whatIsNoBase64IsRefused(_ text: String) { #expect(Base64.pasted(text) == nil) }

    /// RFC 8949, appendix A, with byte strings as texts.
    @Test(
        arguments: [
            ([0x18, 0x64], "100"), ([0x1b, 0, 0, 0, 0xe8, 0xd4, 0xa5, 0x10, 0], "1000000000000"), ([0x38, 0x63], "-100"), ([0xf9, 0x3e, 0], "1.5"), ([0xf9, 0x7b, 0xff], "65504"),
            ([0xf9, 0, 1], "5.960464477539063e-08"),
            ([0xfa, 0x47, 0xc3, 0x50, 0], "100000"), ([0xfb, 0x3f, 0xf1, 0x99, 0x99, 0x99, 0x99, 0x99, 0x9a], "1.1"), ([0xf5], "true"), ([0xf6], "null"),
            ([0x44, 0x61, 0x62, 0x63, 0x64], "\"abcd\""),
            ([0x83, 1, 0x82, 2, 3, 0x41, 0x78], "[1,[2,3],\"x\"]"), ([0xa2, 0x41, 0x61, 1, 0x61, 0x62, 0x80], "{\"a\":1,\"b\":[]}"), ([0xd6, 0x43, 1, 2, 3], "\"AQID\""),
        ] as [([UInt8], String)]) func cborIsRead(_ bytes: [UInt8], _ json: String)
    {
        #expect(CBOR.read(bytes[...])?.tree == TreeJSON.read(Array(json.utf8)))
    }

    @Test(
        arguments: [
            [], [0x18], [0x5f], [0x9b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff], [0xbb, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff], [0x1c], [0xa1, 1, 1], [1, 1],
            [0xd6],
        ] as [[UInt8]])
    func brokenCBORIsRefused(_ bytes: [UInt8]) { #expect(CBOR.read(bytes[...]) == nil) }

    /// What is written anew reads as the same.
    @Test func cborIsWritten() throws {
        for json in [
            "0", "23", "24", "-24", "-25", "65536", "-9223372036854775808", "1.5", "\"\"", "[]", "{\"a\":{\"b\":[null,true,false]}}",
            "\"" + String(repeating: "x", count: 300) + "\"",
        ] {
            let tree = try #require(TreeJSON.read(Array(json.utf8)))
            #expect(CBOR.read(CBOR.write(tree, former: nil)[...])?.tree == tree, "\(json)")
        }
    }

    @Test func jsonIsWrittenAsGoDoes() {
        let text = #"{"a":"\u003cb\u003e\u0026\u2028\n\t\b\f\u0001\\\"/é","b":[1.50,-0,1e+2,null,true],"c":{}}"#
        #expect(TreeJSON.read(Array(text.utf8)).map { String(decoding: TreeJSON.write($0), as: UTF8.self) } == text)
        #expect(TreeJSON.read(Array(#""\ud83d\ude00""#.utf8)) == .text("😀"))
        for wrong in [#""\ud83d""#, #""\ud83dx""#, #""\ude00""#, "\"\u{1}\""] { #expect(TreeJSON.read(Array(wrong.utf8)) == nil, "\(wrong)") }
    }

    @Test func aMessageIsReadUpToItsLastByte() {
        let bytes: [UInt8] = [8, 150, 1, 18, 2, 104, 105, 29, 1, 0, 0, 0, 33, 1, 0, 0, 0, 0, 0, 0, 0]
        #expect(Wire.fields(bytes[...])?.map(\.number) == [1, 2, 3, 4])
        for count in 1..<bytes.count where ![3, 7, 12].contains(count) { #expect(Wire.fields(bytes[..<count]) == nil, "\(count)") }
        for wrong in [[0, 1], [11], [8, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2], [18, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1]] as [[UInt8]] {
            #expect(Wire.fields(wrong[...]) == nil)
        }
    }
}

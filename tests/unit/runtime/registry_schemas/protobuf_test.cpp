// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/runtime/registry_schemas/support.hpp"

namespace sluice::registry::schemas::test {
namespace {

const Parser kProto{Type::protobuf};

std::string proto3(const std::string& body) {
  return "syntax = `proto3`; " + body;
}

TEST(RegistryProtobuf, TextHasConfluentsLayout) {
  EXPECT_EQ(
      kProto(proto3("package shop; enum E { A = 0; } option java_package = `é`; import `google/protobuf/timestamp.proto`; // comment\n"
                    "message M { oneof o { E e = 3; } map<string, M> m = 2; reserved 7 to max; "
                    "optional google.protobuf.Timestamp t = 1 [json_name = `T`]; }"))
          ->text(),
      R"(syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";

option java_package = "é";

message M {
  reserved 7 to max;

  map<string, M> m = 2;
  optional google.protobuf.Timestamp t = 1 [json_name = "T"];

  oneof o {
    E e = 3;
  }
}
enum E {
  A = 0;
}
)");
}

TEST(RegistryProtobuf, TextAndBase64HaveOneIdentity) {
  for (const std::string& text :
       {proto3("package p; import `google/type/date.proto`; message M { map<string, N> m = 1; google.type.Date d = 2; } message N {}"),
        proto3("message M { int32 a = 1 [(confluent.field_meta) = {params: [{key: `k`, value: `v`}, {key: `a`, value: `b`}]}]; }"),
        std::string("message M { optional group G = 1 { required bytes b = 2 [default = `\\377`]; } extensions 5 to 9; } "
                    "extend M { optional float f = 5 [default = inf]; } service S { rpc Call (stream M) returns (M); }")}) {
    const auto schema = kProto(text);
    EXPECT_EQ(kProto(schema->serialized())->identity(), schema->identity());
  }
}

TEST(RegistryProtobuf, AMapEntryKeepsItsPlaceAmongTheMessageIndexes) {
  const auto implied = kProto(proto3("message M { map<string, int32> m = 1; message N {} }"));
  const auto declared = kProto(proto3(
      "message M { repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; int32 value = 2; } message N {} }"));
  EXPECT_NE(implied->identity(), declared->identity());
  EXPECT_EQ(kProto(implied->serialized())->identity(), implied->identity());
  EXPECT_EQ(kProto(declared->serialized())->identity(), declared->identity());
  EXPECT_THAT(implied->cannot_read(*declared), IsEmpty());
}

TEST(RegistryProtobuf, NormalizingSortsFieldsButNotMessagesOrTheDefaultOfAnEnum) {
  const Parser normalizing{Type::protobuf, {}, true};
  EXPECT_EQ(normalizing("message Z { optional E b = 2; optional int32 a = 1; } message A {} enum E { Y = 2; X = 1; }")->text(),
            "syntax = \"proto2\";\n"
            "\nmessage Z {\n  optional int32 a = 1;\n  optional .E b = 2;\n}\nmessage A {}\nenum E {\n  Y = 2;\n  X = 1;\n}\n");
}

TEST(RegistryProtobuf, InvalidSchemasAreRefused) {
  EXPECT_THAT(kProto.error(" "), HasSubstr("empty"));
  EXPECT_THAT(kProto.error("////"), HasSubstr("base64"));
  EXPECT_THAT(kProto.error(proto3("message M { N n = 1; }")), HasSubstr("\"N\" is not defined"));
  EXPECT_THAT(kProto.error(proto3("import `other.proto`;")), HasSubstr("\"other.proto\" is missing"));
  EXPECT_THAT((Parser{Type::protobuf, {{"a", "import `b`;"}, {"b", "import `a`;"}}}.error("import `a`;")), HasSubstr("cycle"));
  EXPECT_THAT(kProto.error("message " + std::string(2000, 'M') + " {}"), HasSubstr("limit of 1024"));
  std::string nested;
  std::string options;
  std::string ranges = "message M { reserved 1";
  std::string option = "option (a)";
  for (int i = 2; i < 2000; ++i) {
    nested += "message M {";
    ranges += "," + std::to_string(i);
    option += ".a";
    options += "option (a) = 1;";
  }
  EXPECT_THAT(kProto.error(options), HasSubstr("more than 200 options"));
  EXPECT_THAT(kProto.error(nested), HasSubstr("limit of 64"));
  EXPECT_THAT(kProto.error(ranges + "; }"), HasSubstr("more than 1000"));
  EXPECT_THAT(kProto.error(option + " = 1;"), HasSubstr("limit of 256"));
}

TEST(RegistryProtobuf, FieldsMatchByNumberAndEncoding) {
  expect_changes(kProto,
                 {{"int32 a = 1;", "string b = 2;"},
                  {"int32 a = 1;", "E renamed = 1; enum E { X = 0; }"},
                  {"string a = 1;", "repeated bytes a = 1;"},
                  {"int32 a = 1;", "sint32 a = 1;", "FIELD_SCALAR_KIND_CHANGED: field 'a' (number 1) of M"},
                  {"bytes a = 1;", "M a = 1;", "FIELD_KIND_CHANGED"},
                  {"M a = 1; message N {}", "N a = 1; message N {}", "FIELD_NAMED_TYPE_CHANGED"},
                  {"optional int32 a = 1;", "repeated int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED"},
                  {"int32 a = 1;", "repeated int32 a = 1;"},
                  {"repeated int32 a = 1;", "int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED"},
                  {"map<string, int32> a = 1;", "map<string, int64> b = 1;"},
                  {"map<string, int32> a = 1;", "map<string, float> a = 1;", "field 'a'"},
                  {"message N {}", "", "MESSAGE_REMOVED"},
                  {"M next = 1; float a = 2;", "M next = 1; double a = 2;", "field 'a'"}},
                 proto3("message M {"), "}");
  expect_changes(kProto, {{"package a;", "package b;", "PACKAGE_CHANGED"},
                          {"message M {}", "message M { required int32 a = 1; }", "REQUIRED_FIELD_ADDED"},
                          {"message M { required int32 a = 1; }", "message M {}", "REQUIRED_FIELD_REMOVED"}});
}

TEST(RegistryProtobuf, AFieldMayNotBecomeRequired) {
  expect_changes(kProto,
                 {{"optional string", "required string", "REQUIRED_FIELD_ADDED"},
                  {"repeated bytes", "required bytes", "REQUIRED_FIELD_ADDED"},
                  {"optional N", "required N", "REQUIRED_FIELD_ADDED"},
                  {"required string", "optional string"}},
                 "message N {} message M { ", " a = 1; }");
}

TEST(RegistryProtobuf, AOneofMayNotLoseAMemberOrJoinIndependentFields) {
  const std::string both = "oneof o { int32 a = 1; int32 b = 2; }";
  expect_changes(kProto,
                 {{"int32 a = 1;", both},
                  {both, "int32 a = 1; optional int32 b = 2;"},
                  {both, ""},
                  {both, "oneof o { int32 a = 1; }", "ONEOF_FIELD_REMOVED: field 'b'"},
                  {"int32 a = 1; int32 b = 2;", both, "MULTIPLE_FIELDS_MOVED_TO_ONEOF"},
                  {"oneof o { int32 a = 1; } int32 b = 2;", both, "FIELD_MOVED_TO_EXISTING_ONEOF: field 'b'"}},
                 proto3("message M {"), "}");
}

TEST(RegistryProtobuf, AChangeInAReferenceCounts) {
  const auto with = [](const std::string& type) {
    return Parser{Type::protobuf,
                  {{"n.proto", proto3("message N { " + type + " x = 1; }")}}}(proto3("import `n.proto`; message M { N n = 1; }"));
  };
  EXPECT_THAT(with("int64")->cannot_read(*with("int32")), IsEmpty());
  EXPECT_THAT(with("string")->cannot_read(*with("int32")), ElementsAre(HasSubstr("field 'x' (number 1) of N")));
}

}  // namespace
}  // namespace sluice::registry::schemas::test

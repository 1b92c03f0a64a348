// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "tests/unit/runtime/registry_schemas/support.hpp"

namespace sluice::registry::schemas::test {
namespace {

const Parser kJson{Type::json};

TEST(RegistryJsonSchema, TextIsCompactAndNormalizingSortsKeys) {
  const std::string text = "{ `type`: `object`, `properties`: {`b`: true, `a`: {`maximum`: 1.50}} }";
  EXPECT_EQ(kJson(text)->text(), requote("{`type`:`object`,`properties`:{`b`:true,`a`:{`maximum`:1.50}}}"));
  EXPECT_EQ((Parser{Type::json, {}, true}(text)->text()), requote("{`properties`:{`a`:{`maximum`:1.50},`b`:true},`type`:`object`}"));
}

TEST(RegistryJsonSchema, InvalidSchemasAreRefused) {
  EXPECT_THAT(kJson.error("[]"), HasSubstr("an object or a boolean"));
  EXPECT_THAT(kJson.error("{`properties`:{`a`:{`type`:`int`}}}"), HasSubstr("#/properties/a: \"type\" must be"));
  EXPECT_THAT(kJson.error("{`required`:true}"), HasSubstr("must be an array"));
  EXPECT_THAT(kJson.error("{`$ref`:`other.json`}"), HasSubstr("leads nowhere"));
  EXPECT_THAT(kJson.error("{`anyOf`:[{`$ref`:`#`}]}"), HasSubstr("leads back"));
}

TEST(RegistryJsonSchema, AStoredSchemaWithADefectIsServedButNotCompared) {
  const auto stored = Parser{Type::json, {}, false, Origin::stored}("{`$ref`:`other.json`}");
  EXPECT_THAT(kJson("{}")->cannot_read(*stored), ElementsAre(HasSubstr("other.json")));
}

TEST(RegistryJsonSchema, ConstraintsMayOnlyBeRelaxed) {
  expect_changes(kJson,
                 {{"`type`:`integer`", "`type`:`number`,`title`:`t`"},
                  {"`type`:`number`", "`type`:`integer`", "TYPE_NARROWED"},
                  {"`type`:[`null`,`string`]", "`type`:`string`", "TYPE_CHANGED"},
                  {"`maxLength`:1", "`maxLength`:2"},
                  {"`maxLength`:2", "`maxLength`:1", "MAX_LENGTH_DECREASED"},
                  {"", "`minimum`:0", "MINIMUM_ADDED"},
                  {"`maximum`:5,`exclusiveMaximum`:true", "`exclusiveMaximum`:5"},
                  {"`maximum`:5", "`exclusiveMaximum`:5", "MAXIMUM_DECREASED"},
                  {"`maximum`:9007199254740993", "`maximum`:9007199254740992", "MAXIMUM_DECREASED"},
                  {"`multipleOf`:0.3", "`multipleOf`:0.1"},
                  {"`multipleOf`:2", "`multipleOf`:4", "MULTIPLE_OF_CHANGED"},
                  {"`pattern`:`a`", "`pattern`:`b`", "PATTERN_CHANGED"},
                  {"`const`:1.0", "`enum`:[2,1]"},
                  {"`enum`:[1,2]", "`enum`:[1]", "lacks the value 2"},
                  {"`items`:{`type`:`number`}", "`items`:{`type`:`string`}", "#/items"},
                  {"`items`:[{}],`additionalItems`:false", "`items`:[{},{`type`:`null`}],`additionalItems`:false"},
                  {"`items`:[{}]", "`items`:[{},{`type`:`null`}]", "#/items/1"},
                  {"`not`:{`type`:`number`}", "`not`:{`type`:`integer`}"},
                  {"`not`:{`type`:`integer`}", "`not`:{`type`:`number`}", "NOT_TYPE_EXTENDED"},
                  {"", "`if`:{`minimum`:1},`then`:false", "CONDITION_CHANGED"},
                  {"", "`contains`:{}", "CONTAINS_ADDED"}},
                 "{", "}");
}

TEST(RegistryJsonSchema, PropertiesDependOnTheContentModel) {
  const std::string a = "`properties`:{`a`:{`type`:`string`}}";
  const std::string closed = "`additionalProperties`:false";
  const std::string unevaluated = "}}],`unevaluatedProperties`:false";
  expect_changes(kJson,
                 {{closed, a + "," + closed},
                  {a, ""},
                  {"", a, "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL: #: the reader constrains the property 'a'"},
                  {a + "," + closed, closed, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"},
                  {a, a + "," + closed, "ADDITIONAL_PROPERTIES_REMOVED"},
                  {"`patternProperties`:{`^a`:{`type`:`string`}}", a},
                  {"`patternProperties`:{`^b`:{`type`:`string`}}", a, "property 'a'"},
                  {a, a + ",`required`:[`a`]", "REQUIRED_ATTRIBUTE_ADDED"},
                  {a, "`properties`:{`a`:{`type`:`string`,`default`:``}},`required`:[`a`]"},
                  {"", "`dependencies`:{`a`:[`b`]}", "DEPENDENCY_ARRAY_EXTENDED"},
                  {"`allOf`:[{`properties`:{`a`:{}" + unevaluated, "`allOf`:[{`properties`:{" + unevaluated, "UNEVALUATED_NARROWED"}},
                 "{", "}");
}

TEST(RegistryJsonSchema, ADefaultExcusesNothingInsideNotOrIf) {
  const std::string optional = "{`type`:`object`,`properties`:{`a`:{`default`:1}}}";
  const std::string required = "{`type`:`object`,`properties`:{`a`:{`default`:1}},`required`:[`a`]}";
  expect_changes(kJson, {{required, optional, "NOT_TYPE_EXTENDED"}, {optional, required}}, "{`not`:", "}");
  expect_changes(kJson, {{required, optional, "CONDITION_CHANGED"}, {optional, required, "CONDITION_CHANGED"}},
                 "{`if`:", ",`then`:{`maxProperties`:1}}");
}

TEST(RegistryJsonSchema, UnionsMayGainBranchesAndConjunctionsMayLoseParts) {
  expect_changes(kJson,
                 {{"`type`:`string`", "`oneOf`:[{`type`:`null`},{`type`:`string`}]"},
                  {"`type`:[`string`,`null`]", "`oneOf`:[{`type`:`null`},{`type`:`string`}]"},
                  {"`oneOf`:[{`const`:1},{`const`:2}]", "`anyOf`:[{`const`:3},{`const`:2},{`const`:1}]"},
                  {"`oneOf`:[{`const`:1},{`const`:2}]", "`oneOf`:[{`const`:1},{`const`:3}]", "SUM_TYPE_NARROWED"},
                  {"`anyOf`:[{`minimum`:1},{`maximum`:2}]", "`oneOf`:[{`minimum`:1},{`maximum`:2}]", "COMBINED_TYPE_CHANGED"},
                  {"`allOf`:[{`minimum`:1},{`maximum`:2}]", "`allOf`:[{`maximum`:2}]"},
                  {"`allOf`:[{`maximum`:2}]", "`allOf`:[{`minimum`:1},{`maximum`:2}]", "MINIMUM_ADDED"}},
                 "{", "}");
}

TEST(RegistryJsonSchema, ReferencesResolveByNameAddressPointerAndAnchor) {
  for (const std::string target : {"n.json#/$defs/a~1b", "./n.json#x", "https://example.com/s/n.json#/$defs/a~1b"}) {
    const auto with = [&](const std::string& type) {
      return Parser{Type::json, {{"n.json", "{`$defs`:{`a/b`:{`$anchor`:`x`,`type`:`" + type + "`}}}"}}}(
          "{`$id`:`https://example.com/s/m.json`,`properties`:{`next`:{`$ref`:`#`},`n`:{`$ref`:`" + target + "`}}}");
    };
    EXPECT_THAT(with("number")->cannot_read(*with("integer")), IsEmpty());
    EXPECT_THAT(with("string")->cannot_read(*with("integer")), ElementsAre(HasSubstr("n.json#/$defs/a/b")));
  }
}

TEST(RegistryJsonSchema, AFailedBranchLeavesNoAssumptionBehind) {
  const auto with = [](const std::string& type) {
    return kJson("{`definitions`:{`A`:{`properties`:{`b`:{`$ref`:`#/definitions/B`},`z`:{`items`:{`items`:{`items`:{`type`:`" + type +
                 "`}}}}}},`B`:{`properties`:{`a`:{`$ref`:`#/definitions/A`}}}},"
                 "`properties`:{`p`:{`anyOf`:[{`$ref`:`#/definitions/A`},{}]},`q`:{`items`:{`$ref`:`#/definitions/B`}}}}");
  };
  EXPECT_THAT(with("string")->cannot_read(*with("null")), ElementsAre(HasSubstr("TYPE_CHANGED")));
}

TEST(RegistryJsonSchema, LongChainsUseBoundedStack) {
  const auto chain = [](std::string_view link) {
    std::string text = "{`$ref`:`#/$defs/0`,`$defs`:{";
    for (int i = 0; i < 3000; ++i)
      text += fmt::format("`{}`:{},", i, fmt::format(fmt::runtime(link), fmt::format("{{`$ref`:`#/$defs/{}`}}", i + 1)));
    return kJson(text + "`3000`:{`type`:`null`}}}");
  };
  const auto nullable = chain("{{`oneOf`:[{{`type`:`null`}},{{`type`:`object`,`properties`:{{`a`:{0},`b`:{0}}}}}]}}");
  EXPECT_THAT(nullable->cannot_read(*nullable), IsEmpty());
  const auto ambiguous = chain("{{`anyOf`:[{{`items`:{0}}},{{`items`:{0}}}]}}");
  EXPECT_THAT(ambiguous->cannot_read(*ambiguous), ElementsAre(HasSubstr("TOO_COMPLEX")));
}

}  // namespace
}  // namespace sluice::registry::schemas::test

// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "tests/unit/runtime/registry_schemas/support.hpp"

namespace sluice::registry::schemas::test {
namespace {

const Parser kAvro{Type::avro};

std::string avro_record(const std::string& fields, const std::string& name = "R") {
  return "{`type`:`record`,`name`:`" + name + "`,`fields`:[" + fields + "]}";
}

TEST(RegistryAvro, TextHasTheLayoutOfTheJavaLibrary) {
  EXPECT_EQ(kAvro("{ `type`: `string` }")->text(), "\"string\"");
  EXPECT_EQ(
      kAvro("{`x`:1, `fields`:[{`default`:`A`, `order`:`ascending`, `type`:{`symbols`:[`A`],`name`:`shop.E`,`type`:`enum`}, `name`:`a`},"
            "{`name`:`b`,`type`:`shop.E`}], `aliases`:[`shop.Old`,`other.Old`], `doc`:`d`, `name`:`shop.R`, `type`:`record`}")
          ->text(),
      requote("{`type`:`record`,`name`:`R`,`namespace`:`shop`,`doc`:`d`,`fields`:[{`name`:`a`,`type`:{`type`:`enum`,`name`:`E`,"
              "`symbols`:[`A`]},`default`:`A`},{`name`:`b`,`type`:`E`}],`x`:1,`aliases`:[`Old`,`other.Old`]}"));
}

TEST(RegistryAvro, IdentityKeepsDefaultsAndLogicalTypes) {
  EXPECT_NE(kAvro("{`type`:`int`,`logicalType`:`date`}")->identity(), kAvro("`int`")->identity());
  EXPECT_NE(kAvro(avro_record("{`name`:`a`,`type`:`int`,`default`:1}"))->identity(),
            kAvro(avro_record("{`name`:`a`,`type`:`int`,`default`:2}"))->identity());
}

TEST(RegistryAvro, NormalizingSortsProperties) {
  const std::string unsorted = "{`type`:`int`,`b`:1,`a`:2}";
  EXPECT_EQ(kAvro(unsorted)->text(), requote(unsorted));
  EXPECT_EQ((Parser{Type::avro, {}, true}(unsorted)->text()), requote("{`type`:`int`,`a`:2,`b`:1}"));
}

TEST(RegistryAvro, InvalidSchemasAreRefused) {
  EXPECT_THAT(kAvro.error(avro_record("{`name`:`a`,`type`:`Missing`}")), HasSubstr("unknown type \"Missing\""));
  EXPECT_THAT(kAvro.error("[`int`,`int`]"), HasSubstr("twice"));
  EXPECT_THAT(kAvro.error(avro_record("{`name`:`a-b`,`type`:`int`}")), HasSubstr("a-b"));
  EXPECT_THAT(kAvro.error(avro_record("", std::string(2000, 'n'))), HasSubstr("limit of 1024"));
  EXPECT_NE(kAvro.error(std::string(100'000, '[')), "accepted");
}

TEST(RegistryAvro, OnlyASubmittedSchemaNeedsValidDefaults) {
  const std::string schema = avro_record("{`name`:`a`,`type`:`string`,`default`:null}");
  EXPECT_THAT(kAvro.error(schema), HasSubstr("field \"a\""));
  EXPECT_EQ((Parser{Type::avro, {}, false, Origin::stored}.error(schema)), "accepted");
}

TEST(RegistryAvro, ReferencesStayNamesAndMayShareATypeDefinition) {
  const std::string shared = "{`name`:`c`,`type`:{`type`:`enum`,`name`:`Color`,`symbols`:[`RED`]}}";
  const Parser parser{Type::avro, {{"A", avro_record(shared, "A")}, {"B", avro_record(shared, "B")}}};
  EXPECT_EQ(parser("[`A`, `B`, `Color`]")->text(), requote("[`A`,`B`,`Color`]"));
  EXPECT_THAT(parser.error("{`type`:`enum`,`name`:`Color`,`symbols`:[`BLUE`]}"), HasSubstr("defined twice"));
}

TEST(RegistryAvro, TypesResolveAsInTheSpecification) {
  const std::string one = "{`type`:`enum`,`name`:`E`,`symbols`:[`A`]";
  const std::string two = "{`type`:`enum`,`name`:`E`,`symbols`:[`A`,`B`]}";
  expect_changes(kAvro, {{"`int`", "`double`"},
                         {"`long`", "`int`", "TYPE_MISMATCH"},
                         {"`string`", "`bytes`"},
                         {"`int`", "[`null`,`long`]"},
                         {"[`null`,`int`]", "`int`", "TYPE_MISMATCH"},
                         {"[`null`,`int`]", "[`int`,`string`]", "MISSING_UNION_BRANCH"},
                         {"{`type`:`map`,`values`:`long`}", "{`type`:`map`,`values`:`int`}", "TYPE_MISMATCH"},
                         {"{`type`:`fixed`,`name`:`F`,`size`:1}", "{`type`:`fixed`,`name`:`F`,`size`:2}", "FIXED_SIZE_MISMATCH"},
                         {one + "}", two},
                         {two, one + "}", "lacks B"},
                         {two, one + ",`default`:`A`}"},
                         {avro_record("", "a.R"), avro_record("", "b.R")},
                         {avro_record("", "a.R"), avro_record("", "a.S"), "NAME_MISMATCH"},
                         {avro_record("", "a.R"), "{`type`:`record`,`name`:`a.S`,`aliases`:[`R`],`fields`:[]}"},
                         {avro_record("", "a.R"), "{`type`:`record`,`name`:`b.S`,`aliases`:[`R`],`fields`:[]}", "NAME_MISMATCH"}});
}

TEST(RegistryAvro, TheBranchWithTheWritersFullNameMustReadIt) {
  const std::string number = "{`name`:`f`,`type`:`int`}";
  const std::string flag = "{`name`:`f`,`type`:`boolean`}";
  expect_changes(kAvro,
                 {{avro_record(number, "a.X"), avro_record(number, "b.X") + "," + avro_record(flag, "a.X"), "TYPE_MISMATCH"},
                  {avro_record(number, "a.X"), avro_record(flag, "b.X") + "," + avro_record(number, "a.X")},
                  {avro_record(number, "a.X"), avro_record(flag, "b.X") + "," + avro_record(number, "c.X")}},
                 "[", "]");
}

TEST(RegistryAvro, ADecimalKeepsItsScale) {
  for (const std::string type : {"`bytes`", "`fixed`,`name`:`F`,`size`:8"}) {
    expect_changes(kAvro,
                   {{"9,`scale`:2", "9,`scale`:4", "DECIMAL_SCALE_MISMATCH"},
                    {"9,`scale`:2", "9", "DECIMAL_SCALE_MISMATCH"},
                    {"9,`scale`:2", "12,`scale`:2"}},
                   "[`null`,{`type`:" + type + ",`logicalType`:`decimal`,`precision`:", "}]");
  }
}

TEST(RegistryAvro, FieldsMatchByNameOrByTheReadersAlias) {
  const std::string next = "{`name`:`next`,`type`:[`null`,`R`]},";
  expect_changes(kAvro,
                 {{"{`name`:`a`,`type`:`int`}", ""},
                  {"", "{`name`:`a`,`type`:`int`,`default`:0}"},
                  {"", "{`name`:`a`,`type`:`int`}", "READER_FIELD_MISSING_DEFAULT_VALUE: field 'a' of R"},
                  {"{`name`:`a`,`type`:`int`}", "{`name`:`b`,`type`:`int`,`aliases`:[`a`]}"},
                  {"{`name`:`a`,`type`:`int`,`aliases`:[`b`]}", "{`name`:`b`,`type`:`int`}", "field 'b'"},
                  {next + "{`name`:`a`,`type`:`int`}", next + "{`name`:`a`,`type`:`long`}"},
                  {next + "{`name`:`a`,`type`:`long`}", next + "{`name`:`a`,`type`:`int`}", "TYPE_MISMATCH: field 'a'"}},
                 "{`type`:`record`,`name`:`R`,`fields`:[", "]}");
}

TEST(RegistryAvro, ALongChainOfDiamondsIsComparedOnce) {
  const auto chain = [](const std::string& leaf) {
    std::string text = "[" + avro_record("{`name`:`leaf`,`type`:`" + leaf + "`}", "T0");
    for (int i = 1; i < 3000; ++i)
      text += "," +
              avro_record(fmt::format("{{`name`:`a`,`type`:`T{0}`}},{{`name`:`b`,`type`:[`null`,`T{0}`]}}", i - 1), fmt::format("T{}", i));
    return kAvro(text + "]");
  };
  EXPECT_THAT(chain("long")->cannot_read(*chain("int")), IsEmpty());
  EXPECT_THAT(chain("int")->cannot_read(*chain("long")), ElementsAre(HasSubstr("field 'leaf' of T0")));
}

}  // namespace
}  // namespace sluice::registry::schemas::test

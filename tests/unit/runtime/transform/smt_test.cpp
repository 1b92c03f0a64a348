// SPDX-License-Identifier: Apache-2.0
// tests/servers/debezium/transforms_test.py compares many more cases with the original classes.
#include "runtime/modules/connect/smt/connect_chain.hpp"
#include "runtime/modules/formats/codecs.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

constexpr std::string_view kSchemalessInput = "`input_format`:{`type`:`JsonConverter`,`schemas`:{`enable`:false}}";
constexpr std::string_view kOrderSchema =
    "{`type`:`struct`,`fields`:[{`type`:`int32`,`optional`:false,`field`:`id`},{`type`:`int32`,`optional`:true,"
    "`name`:`org.apache.kafka.connect.data.Date`,`field`:`day`}],`optional`:false}";

// Returns the output for one record of the topic shop/in, or the configuration error.
std::string smt_result(const std::string& steps, const std::string& payload, std::string_view formats = kSchemalessInput,
                       const std::vector<std::string>& streams = {"shop"}) {
  const auto chain = smt::create_chain(json("{" + std::string(formats) + ",`transforms`:[" + steps + "]}"),
                                       {.codecs = format::make_codec_factory(".")}, streams);
  if (!chain) return chain.error().pointer + ": " + chain.error().message;
  // The second record finds its schemas in the cache.
  const auto shown = run_batch(**chain, {payload, payload});
  EXPECT_EQ(shown.front(), shown.back());
  return shown.front();
}

std::string order_with(const std::string& payload) {
  return "{`schema`:" + std::string(kOrderSchema) + ",`payload`:" + payload + "}";
}

TEST(ConnectTransforms, SchemasFollowTheSteps) {
  EXPECT_EQ(
      smt_result("{`type`:`ReplaceField$Value`,`blacklist`:[`day`]},{`type`:`Cast$Value`,`spec`:`id:string`}",
                 order_with("{`id`:7,`day`:1}"), "`input_format`:`JsonConverter`"),
      "{`schema`:{`type`:`struct`,`fields`:[{`type`:`string`,`optional`:false,`field`:`id`}],`optional`:false},`payload`:{`id`:`7`}}");
}

TEST(ConnectTransforms, AFieldThatWouldPassInTheClearFailsTheRecord) {
  const std::string event = "{`op`:`c`,`after`:{`email`:`ann`}}";
  const std::string mask = "{`type`:`MaskField$Value`,`fields`:`email`}";
  for (const std::string& step : {mask, std::string("{`type`:`ReplaceField$Value`,`exclude`:`after.email`}")})
    EXPECT_TRUE(smt_result(step, event).contains("would pass in the clear")) << step;
  for (const std::string members :
       {"`updateDescription`:{`updatedFields`:{`email.0`:`ann`}}", "`fullDocumentBeforeChange`:{`email`:`ann`}"}) {
    const std::string update = "{`operationType`:`update`,`documentKey`:{}," + members + "}";
    EXPECT_TRUE(smt_result("{`type`:`ReplaceField$Value`,`exclude`:`email`}", update).contains("would pass in the clear")) << members;
  }
  EXPECT_TRUE(smt_result(mask, "{`op`:`c`,`after`:{`doc`:{`email`:`ann`}},`source`:{`connector`:`mongodb`,`table`:`t`}}")
                  .contains("would pass in the clear"));
  EXPECT_EQ(smt_result(mask + ",{`type`:`ExtractField$Value`,`field`:`after`}," + mask, event), "{`email`:``}");
  EXPECT_EQ(smt_result(mask, "{`sender`:{`email`:`ann`}}"), "{`sender`:{`email`:`ann`},`email`:null}");
}

TEST(ConnectTransforms, ASluiceFormatGetsDecodedValues) {
  EXPECT_EQ(smt_result("{`type`:`ValueToKey`,`fields`:`id`}", order_with("{`id`:7,`day`:19782}"),
                       "`input_format`:`JsonConverter`,`output_format`:`json`,`output_key_format`:`StringConverter`"),
            "{`id`:7,`day`:`2024-02-29`} key=Struct{id=7} sluice.values:postgres_text");
}

TEST(ConnectTransforms, SchemalessMapsHaveJavasOrder) {
  EXPECT_EQ(smt_result("", "{`id`:1,`name`:2,`a`:1e7}"), "{`a`:1.0E7,`name`:2,`id`:1}");
}

TEST(ConnectTransforms, MissingFieldsJoinAMapInJavasOrder) {
  for (const char* const step :
       {"{`type`:`MaskField$Value`,`fields`:`name,small`}", "{`type`:`Cast$Value`,`spec`:`name:string,small:int8`}"})
    EXPECT_EQ(smt_result(step, "{`line`:1}"), "{`small`:null,`name`:null,`line`:1}") << step;
}

TEST(ConnectTransforms, ARenameNeedsAFreeNameOnlyIfItsFieldIsKept) {
  const auto replace = [](const std::string& options) {
    return smt_result("{`type`:`ReplaceField$Value`," + options + "}", order_with("{`id`:7,`day`:1}"),
                      "`input_format`:`JsonConverter`,`output_format`:{`type`:`JsonConverter`,`schemas`:{`enable`:false}}");
  };
  EXPECT_EQ(replace("`renames`:`absent:id`"), "{`id`:7,`day`:1}");
  EXPECT_EQ(replace("`renames`:`day:id`,`exclude`:`day`"), "{`id`:7}");
  EXPECT_TRUE(replace("`renames`:`day:id`").contains("would have two fields 'id'"));
}

TEST(ConnectTransforms, AValueThatDoesNotFitItsTypeFails) {
  for (const char* const payload : {"{`id`:`7`}", "{`id`:2147483648}", "{`id`:1.5}", "{}"})
    EXPECT_TRUE(smt_result("", order_with(payload), "`input_format`:`JsonConverter`").starts_with("FAILED input_format: id: ")) << payload;
}

TEST(ConnectTransforms, JsonSimpleConverterTypesAnArrayByItsFirstElement) {
  const auto read = [](const std::string& payload) {
    return smt_result("", payload, "`input_format`:`JsonSimpleConverter`,`output_format`:{`type`:`JsonConverter`,`schemas.enable`:false}");
  };
  EXPECT_EQ(read("{`z`:[[1],[null]],`a`:[{`b`:null},{`b`:`c`}],`r`:1e7}"), "{`z`:[[1],[null]],`a`:[{`b`:null},{`b`:`c`}],`r`:1.0E7}");
  for (const char* const payload : {"[]", "[1,1.5]", "[null,1]", "[{`a`:1},null]", "[{`a`:1},{`b`:1}]", "[9223372036854775808]"})
    EXPECT_TRUE(read(payload).contains("has no schema for")) << payload;
  EXPECT_TRUE(smt_result("", "1", "`input_format`:`JsonSimpleConverter`").contains("only read; set output_format"));
}

TEST(ConnectTransforms, RoutersUseKafkaNames) {
  const auto route = [](const std::string& regex, const std::string& replacement) {
    return smt_result("{`type`:`RegexRouter`,`regex`:`" + regex + "`,`replacement`:`" + replacement + "`}", "1");
  };
  EXPECT_EQ(route("(.*)", "$1-raw"), "1 topic=in-raw");
  EXPECT_EQ(route("shop.(?<table>.*)", "${table}"), "1 topic=kafka/in");
  EXPECT_EQ(route("shop(.*)", "crm$1"), "1 topic=crm/in");
  EXPECT_EQ(route(".*", "_sluice.schemas"), "1 topic=kafka/_sluice.schemas");
  EXPECT_EQ(route("shop", "partial"), "1");
  EXPECT_TRUE(route(".*", "crm/in").contains("is not a topic name"));
  for (const char* const regex : {"(?!a).*", "[a-z&&[^b]]+", "a++", "(?U)a"})
    EXPECT_TRUE(route(regex, "x").starts_with("/transforms/0/regex"));
  EXPECT_TRUE(route("(.*)", "$2").starts_with("/transforms/0/replacement"));
}

TEST(ConnectTransforms, AnOutboxPayloadLosesNoNestedField) {
  const auto routed = [](const std::string& payload) {
    return smt_result(
        "{`type`:`EventRouter`,`table.expand.json.payload`:true,`table.field.event.key`:`id`,`route.by.field`:`id`}",
        "{`schema`:{`type`:`struct`,`name`:`a.Envelope`,`fields`:[{`type`:`string`,`field`:`op`},{`type`:`int64`,`optional`:true,"
        "`field`:`ts_ms`},{`type`:`struct`,`field`:`after`,`fields`:[{`type`:`string`,`field`:`id`},{`type`:`string`,`field`:`payload`}]}]}"
        ","
        "`payload`:{`op`:`c`,`after`:{`id`:`x`,`payload`:`" +
            payload + "`}}}",
        "`input_format`:`JsonConverter`,`output_format`:`StringConverter`,`output_key_format`:`StringConverter`");
  };
  EXPECT_TRUE(
      routed(R"({\`a\`:[{\`b\`:{\`c\`:1}},{\`b\`:{\`d\`:2}}]})").starts_with("Struct{a=[Struct{b=Struct{c=1}}, Struct{b=Struct{d=2}}]}"));
  EXPECT_TRUE(routed(R"({\`a\`:[{\`b\`:1},{\`b\`:true}]})").starts_with("{`a`:[{`b`:1},{`b`:true}]}"));
  EXPECT_TRUE(routed("[1]").starts_with("[1]"));
}

TEST(ConnectTransforms, WhatIsNotImplementedIsRefusedByName) {
  for (const auto& [step, expected] : std::initializer_list<std::pair<std::string, std::string>>{
           {"{`type`:`InsertField$Value`,`offset`:{`field`:`o`}}", "/transforms/0/offset/field: `offset.field` is only for sinks"},
           {"{`type`:`ExtractNewRecordState`,`drop.fields.from.key`:true}", "`drop.fields.from.key` is not supported"},
           {"{`type`:`com.example.Custom`}", "cannot be `com.example.Custom`"},
           {"{`type`:`mask`,`fields`:`a`}", "cannot be `mask`"},
           {"{`type`:`Filter`,`negate`:true}", "needs a `predicate`"},
           {"{`type`:`Filter`,`predicate`:{`type`:`RecordIsTombstone`,`negate`:true}}", "`negate` is not supported"},
           {"{`type`:`TimestampRouter`,`timestamp.format`:`ww`}", "'ww' is not supported"}}) {
    EXPECT_TRUE(smt_result(step, "1").contains(json(expected))) << smt_result(step, "1");
  }
}

}  // namespace
}  // namespace sluice::transform::test

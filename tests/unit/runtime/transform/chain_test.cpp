// SPDX-License-Identifier: Apache-2.0
#include <set>

#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(Chain, ConfigErrorsPointAtTheirKey) {
  check_rejected("{`type`:`maks`}", "/type", "did you mean `mask`");
  check_rejected("{`type`:`mask`,`feilds`:[`a`]}", "/feilds", "did you mean `fields`");
  check_rejected("{`type`:`mask`,`fields`:[`a..b`]}", "/fields", "not a field path");
  check_rejected("{`type`:`hash`,`fields`:[`a`]}", "", "`secret` is required");
  check_rejected("{`type`:`parse_regex`,`pattern`:`(`}", "/pattern", "missing )");
  check_rejected("{`type`:`flatten`,`when`:{`all`:[{`field`:`a`,`equal`:1}]}}", "/when/all/0/equal", "`equals`");
  check_rejected("{`type`:`route`,`topic`:`a b`}", "/topic", "not a topic name");
  check_rejected("{`type`:`timestamp`,`field`:`t`,`from`:`%H:%M`}", "/from", "needs a date");
  EXPECT_EQ(try_chain("", "`input_format`:`jsno`,").error().pointer, "/input_format");
}

TEST(Chain, JsonIsStrict) {
  const std::string deepest = std::string(kDepthMax, '[') + std::string(kDepthMax, ']');
  check("",
        {{"\xEF\xBB\xBF [ `\\ud83d\\ude00\\/\\u0000` , -0.0E+1 ]\r\n", "[`😀/\\u0000`,-0.0E+1]"},
         {deepest, deepest},
         {"[" + deepest + "]", "!nested"},
         {"[01]", "!byte 3"},
         {"[1,]", "!a value"},
         {"{} {}", "!the end"},
         {"`\\ud83d`", "`\xEF\xBF\xBD`"},
         {"`a\tb`", "!quote"},
         {"`\xFF`", "!UTF-8"},
         {"x", "!input_format"}},
        "`input_format`:`json`,`output_format`:`json`,");
}

TEST(Chain, JsonErrorsSayWhatWasExpected) {
  check("",
        {{"[1e99999999999,`e1\\n`,`e2`]", "[1e99999999999,`e1\\n`,`e2`]"},
         {"[1e99999999999 1]", "!byte 16: expected ',' or ']'"},
         {"[1.]", "!byte 2: expected a value"},
         {"{`a`:tru", "!byte 6: expected a value"},
         {"{`a` 1}", "!byte 6: expected ':'"},
         {"{`a`:1,}", "!byte 8: expected a field name"},
         {"{`a`:true]", "!byte 10: expected ',' or '}'"},
         {"[`\\x`]", "!byte 4: expected a valid escape"},
         {"[`a\\`", "!byte 6: expected a closing quote"}},
        "`input_format`:`json`,`output_format`:`json`,");
}

TEST(Chain, TextAndRawFormats) {
  check("", {{"{}", "`{}`"}, {"\xFF", "!not UTF-8"}}, "`input_format`:`text`,`output_format`:`json`,");
  check("", {{"\xFF", "`/w==`"}}, "`input_format`:{`type`:`raw`},`output_format`:`json`,");
  check("", {{"\xFF", "\xFF"}, {"[INFO] x", "[INFO] x"}}, "`output_format`:`raw`,");
}

TEST(Chain, LimitsApplyToEachRecordAlone) {
  const auto zeros = [](std::size_t count) {
    std::string array = "[0";
    while (--count > 0) array += ",0";
    return array + "]";
  };
  check("{`type`:`split`},{`type`:`filter`,`drop`:{`tombstone`:false}}",
        {{"[1]", ""}, {zeros(kFanOutMax), ""}, {zeros(kFanOutMax + 1), "!limit is 100000"}});
  check("{`type`:`add_fields`,`copy`:{`b`:`a`}}", {{"{`a`:`" + std::string(4U << 20, 'x') + "`}", "!limit is 8 MiB"}});
}

TEST(Chain, SplitKeepsMetadataAndDerivesStableIds) {
  Headers headers;
  for (const char* const name : {"auth", "traceparent", "auth"}) ASSERT_TRUE(headers.add(name, as_bytes("v")).has_value());
  const RecordView record{{1, 2}, as_bytes("k"), as_bytes("[1,2]"), TimestampUs(5), headers.view()};
  const auto chain = chain_of("{`type`:`split`},{`type`:`mask`,`name`:`hide`,`fields`:[`$headers.auth`]}");
  std::set<U128> ids;
  chain->run(std::vector{record, record}, {.topic = "in", .trace = true}, [&](std::size_t, const Transformed& result) {
    EXPECT_EQ(show(result), "1 key=k auth:*** traceparent:v auth:*** time=5 | 2 key=k auth:*** traceparent:v auth:*** time=5");
    for (const Output& output : result.outputs) ids.insert(output.record.id);
    EXPECT_EQ(result.trace.at(2).step, "transforms[1] (hide)");
    EXPECT_TRUE(result.trace.at(1).records.at(1).starts_with(json("{`value`:2,`key`:`k`,`headers`:{`auth`:`v`")));
  });
  EXPECT_EQ(ids.size(), 2U);
  EXPECT_TRUE(ids.contains(record.id));
  EXPECT_FALSE(chain->routes());
  EXPECT_TRUE(chain_of("{`type`:`add_fields`,`copy`:{`$topic`:`a`}}")->routes());
}

}  // namespace sluice::transform::test

// SPDX-License-Identifier: Apache-2.0
#include <sluice/json_document.hpp>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sluice/outcome.hpp>

namespace sluice {

TEST(JsonDocument, KeepsNumbersExact) {
  JsonDocument document;
  for (const char* number : {"0", "-0", "-0.0", "1.10", "-12.5e-3", "9007199254740993", "-9223372036854775809", "18446744073709551616",
                             "1E+999", "0e0", "123456789012345678901234567890.000000000000000000001"}) {
    EXPECT_EQ(document.parse(number).text(), number);
    // The parser takes a different path when much input follows.
    for (const std::size_t padding : {0U, 64U}) {
      EXPECT_EQ(document.parse(std::string("{\"n\": ") + number + std::string(padding, ' ') + "}")["n"].text(), number);
    }
  }
  EXPECT_EQ(document.parse("9007199254740993").as_int64(), 9007199254740993);
  for (const char* other : {"9223372036854775808", "1.5", "1e3", "\"1\""}) EXPECT_EQ(document.parse(other).as_int64(), std::nullopt);
}

TEST(JsonDocument, KeepsExponentsOfAnySize) {
  const std::string text = R"({"e1":["\"1e5\\",1e5,-2.5E-99999999999999999999,true,1],"\n2e7":1e+2147483648})";
  JsonDocument document;
  std::string out;
  document.parse(text).append_json(out);
  EXPECT_EQ(out, text);
}

TEST(JsonDocument, DistinguishesMissingNullAndEmpty) {
  JsonDocument document;
  const JsonValue root = document.parse(
      "\xEF\xBB\xBF"
      R"({"a": {"null": null, "empty": "", "list": [1]}, "b": false, "b": true})"
      "\r\n");
  EXPECT_TRUE(root["a"]["null"].is_null());
  EXPECT_EQ(root["a"]["empty"].kind(), JsonKind::kString);
  EXPECT_FALSE(root["empty"]["deeper"].exists());
  EXPECT_FALSE(root["a"]["list"][""].exists());
  EXPECT_TRUE(root["none"].begin() == root["none"].end());
  EXPECT_EQ(root["b"].as_bool(), true);
}

TEST(JsonDocument, DecodesEscapesAndWritesValuesBack) {
  const std::string text = R"({"a\n":[1.50,{},[],null,"\u0000\u001f\"\\é"],"":{"b":true}})";
  JsonDocument document;
  std::string out;
  document.parse(text).append_json(out);
  EXPECT_EQ(out, text);
  EXPECT_EQ(document.parse(R"({"\u0061b": "x\ud83d\ude00"})")["ab"].text(), "x\xF0\x9F\x98\x80");
}

TEST(JsonDocument, RejectsInvalidTextAndStaysUsable) {
  JsonDocument document;
  for (const char* text : {"", "{\"a\":[", "{} {}", "01", "1.", "-", "NaN", "\"\xFF\"", "[1,]"}) {
    EXPECT_THROW((void)document.parse(text), RecordError) << text;
    EXPECT_EQ(document.parse("{\"a\":1}")["a"].text(), "1");
  }
  EXPECT_THROW((void)document.parse({}), RecordError);
  EXPECT_THAT([&] { (void)document.parse(std::string(100'000, '[')); },
              ::testing::ThrowsMessage<RecordError>(::testing::HasSubstr("128 levels")));
}

}  // namespace sluice

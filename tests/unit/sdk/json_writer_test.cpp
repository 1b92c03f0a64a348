// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <limits>
#include <stdexcept>
#include <string>

#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>
#include <sluice/record.hpp>

namespace sluice {
namespace {

class JsonWriting : public ::testing::Test {
 protected:
  static std::string payload_json(std::uint16_t format, std::string_view payload) {
    sluice_record record{};
    record.struct_size = sizeof record;
    record.flags = SLUICE_RECORD_HAS_PAYLOAD;
    record.format = format;
    record.payload = abi_bytes(payload);
    std::string text;
    JsonWriter(text).payload(Record(record));
    return text;
  }

  std::string out_;
  JsonWriter json_{out_};
};

TEST_F(JsonWriting, SeparatesMembersAndElements) {
  json_.begin_object().key("a").begin_array().end_array().key("b").begin_array().begin_object().end_object().null().boolean(true);
  json_.begin_array().number(1).end_array().end_array().key("c").raw("{}").end_object();
  EXPECT_EQ(out_, R"({"a":[],"b":[{},null,true,[1]],"c":{}})");
}

TEST_F(JsonWriting, SeparatesPreparedParts) {
  json_.begin_object().raw_members("{}").raw_members(R"({"a":1,"b":2})").raw_key(R"("c")").next_value() += "3";
  json_.raw_members("{}").key("d").strings(std::array{"x", "y"}).end_object();
  EXPECT_EQ(out_, R"({"a":1,"b":2,"c":3,"d":["x","y"]})");
  EXPECT_THROW(json_.begin_object().raw_members("[1]"), std::logic_error);
}

TEST_F(JsonWriting, PassesOtherBytesOnlyIfUnchecked) {
  EXPECT_THROW(json_.string("\xff"), RecordError);
  JsonWriter(out_, JsonWriter::Text::kUnchecked).string("\xff");
  EXPECT_EQ(out_, "\"\xff\"");
}

TEST_F(JsonWriting, WritesJsonLines) {
  for (const int id : {1, 2}) {
    json_.begin_object().key("id").number(id).end_object();
    out_ += '\n';
  }
  EXPECT_EQ(out_, "{\"id\":1}\n{\"id\":2}\n");
}

TEST_F(JsonWriting, TextStaysText) {
  json_.begin_object().key("a\":1,\"b").string("\"}\n\\é").end_object();
  EXPECT_EQ(out_, R"({"a\":1,\"b":"\"}\n\\é"})");
}

TEST_F(JsonWriting, NumbersKeepTheirDigits) {
  JsonDocument document;
  json_.begin_array().number(std::numeric_limits<std::uint64_t>::max()).number(std::numeric_limits<std::int64_t>::min()).number(19.99);
  json_.number(-std::numeric_limits<double>::min()).value(document.parse("[1.10, 12345678901234567890123]")).value({}).end_array();
  EXPECT_EQ(out_, "[18446744073709551615,-9223372036854775808,19.99,-2.2250738585072014e-308,[1.10,12345678901234567890123],null]");
}

TEST_F(JsonWriting, RejectsValuesThatJsonCannotHold) {
  const sluice_record tombstone{};
  EXPECT_THROW(json_.payload(Record(tombstone)), RecordError);
  EXPECT_THROW(json_.string("\xff"), RecordError);
  EXPECT_THROW(json_.number(std::numeric_limits<double>::quiet_NaN()), RecordError);
  EXPECT_THROW(json_.number(std::numeric_limits<double>::infinity()), RecordError);
  EXPECT_THROW(json_.begin_object().key("\xff"), RecordError);
}

TEST_F(JsonWriting, RefusesCallsInTheWrongPlace) {
  EXPECT_THROW(json_.end_object(), std::logic_error);
  EXPECT_THROW(json_.key("a"), std::logic_error);
  json_.begin_object();
  EXPECT_THROW(json_.null(), std::logic_error);
  EXPECT_THROW(json_.end_array(), std::logic_error);
  json_.key("a");
  EXPECT_THROW(json_.key("b"), std::logic_error);
  EXPECT_THROW(json_.end_object(), std::logic_error);
}

TEST(JsonStyle, SetsTheSpacesAndTheEscapes) {
  const auto written = [](const JsonWriter::Style& style) {
    std::string out;
    JsonWriter(out, style).begin_object().key("a").begin_array().number(1).string("b").end_array().raw_key(R"("c")").null().end_object();
    return out;
  };
  EXPECT_EQ(written({}), R"({"a":[1,"b"],"c":null})");
  EXPECT_EQ(written({.has_space_after_colon = true}), R"({"a": [1,"b"],"c": null})");
  EXPECT_EQ(written({.has_space_after_comma = true}), R"({"a":[1, "b"], "c":null})");
  const auto doubled = [](std::string_view text, std::string& out) { append_json_string(std::string(text).append(text), out); };
  EXPECT_EQ(written({.append_string = doubled}), R"({"aa":[1,"bb"],"c":null})");
}

TEST_F(JsonWriting, PayloadThatHoldsJsonIsNested) {
  EXPECT_EQ(payload_json(SLUICE_FORMAT_JSON, " 1.10 "), "1.10");
  EXPECT_EQ(payload_json(SLUICE_FORMAT_TEXT, "{\"id\": 1}\r"), R"({"id":1})");
  EXPECT_EQ(payload_json(SLUICE_FORMAT_RAW, "\xEF\xBB\xBF[1]"), "[1]");
  EXPECT_THROW(payload_json(SLUICE_FORMAT_JSON, "{"), RecordError);
}

TEST_F(JsonWriting, OtherTextPayloadIsAString) {
  EXPECT_EQ(payload_json(SLUICE_FORMAT_TEXT, "10"), R"("10")");
  EXPECT_EQ(payload_json(SLUICE_FORMAT_TEXT, "[error] disk [full]"), R"("[error] disk [full]")");
  EXPECT_EQ(payload_json(SLUICE_FORMAT_RAW, ""), R"("")");
  EXPECT_THROW(payload_json(SLUICE_FORMAT_RAW, "\xff"), RecordError);
}

}  // namespace
}  // namespace sluice

// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <sluice/change/closest_type.hpp>
#include <sluice/name_template.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/decoder.hpp>
#include <sluice/values/notation.hpp>

namespace sluice::values {
namespace {

using Cases = std::initializer_list<std::pair<std::string_view, std::string_view>>;

// Each case is a field's JSON and the stored value. "=" precedes a respelled one, "~" a rounded one, and "!" a replaced one.
void expect_stored(const Storage& storage, Cases cases, bool has_database_text = true) {
  Decoder decoder;
  Value value;
  JsonDocument document;
  for (const auto& [json, expected] : cases) {
    const Fit fit = decoder.decode(document.parse(json), storage, has_database_text, value);
    std::string stored;
    if (fit == Fit::kRespelled) stored = "=";
    if (fit > Fit::kRespelled) stored = fit == Fit::kRounded ? "~" : "!";
    append_json(value, JsonStyle::kNative, stored);
    EXPECT_EQ(stored, expected) << json;
  }
}

Storage storage_for(std::string_view type) {
  return Storage::of(parse_type(type));
}

TEST(Values, IntegersAreRoundedWithinTheirRange) {
  expect_stored(storage_for("int16"), {{"-32768", "-32768"},
                                       {"32768", "!null"},
                                       {"1e3", "1000"},
                                       {"-2.5", "~-3"},
                                       {R"("two")", "!null"},
                                       {"[1]", "!null"},
                                       {"null", "null"}});
  expect_stored(storage_for("int64"),
                {{"-9223372036854775808", "-9223372036854775808"}, {"9223372036854775807.5", "!null"}, {R"("1e-99999999999")", "~0"}});
}

Storage closest_storage(const std::string& type, const cdc::TypeDetails& details = {}) {
  const Type closest = cdc::closest_type({.name = "c", .native_type = type}, details);
  return with_notation(Storage::of(closest), closest);
}

TEST(Values, IntervalsAreSeconds) {
  expect_stored(closest_storage("1186"),
                {{R"("00:00:00")", "0.000000"},
                 {R"("-1 days -00:00:00.5")", "-86400.500000"},
                 {R"("1 year -1 mons +1 day")", "=28598400.000000"},
                 {R"("P0Y1M0DT0H1M-0.5S")", "=2592059.500000"},
                 {R"("178956970 years 7 mons 2147483647 days 2562047788:00:54.775807")", "=5761043572161654.775807"},
                 {R"("infinity")", "!null"},
                 {R"("1 week")", "!null"},
                 {R"("")", "!null"},
                 {"5", "!null"}});
}

TEST(Values, ZonedKeysKeepTheirZone) {
  const Type key = cdc::closest_type({.name = "c", .key = true, .native_type = "1266"});
  expect_stored(with_notation(Storage::of(key), key), {{R"("12:00:00+00")", "43200.000000000000"},
                                                       {R"("13:00:00+01")", "43199.999999996400"},
                                                       {R"("00:00:00.000001+15:59:59")", "-57598.999999057599"},
                                                       {R"("24:00:00-15:30")", "142200.000000055800"},
                                                       {R"("12:00:00Z")", "=43200.000000000000"},
                                                       {R"("12:00:00+999")", "!null"}});
}

TEST(Values, MoneyHasTheSourcesScaleInEveryLocale) {
  expect_stored(closest_storage("790"), {{R"("-$92,233,720,368,547,758.08")", "-92233720368547758.08"},
                                         {R"("$0.05")", "0.05"},
                                         {R"("-1.234,50 EUR")", "=-1234.50"},
                                         {R"j("($1.00)")j", "=-1.00"},
                                         {R"("JPY1,234")", "!null"},
                                         {R"("***")", "!null"}});
  expect_stored(closest_storage("790", {.money_scale = 0}), {{R"("JPY1,234")", "=1234"}});
  expect_stored(closest_storage("790", {.money_scale = 3}), {{R"("KD 1.234-")", "=-1.234"}});
}

TEST(Values, EarlierLabelsKeepTheirPlace) {
  std::vector<std::string> labels{"new", "b", "d"};
  cdc::keep_labels({"a", "b", "c", "d"}, labels);
  EXPECT_EQ(labels, (std::vector<std::string>{"a", "new", "b", "c", "d"}));
}

TEST(Values, DecimalsAreRoundedHalfAwayFromZero) {
  expect_stored(storage_for("decimal(4,2)"), {{R"("9.5")", "9.50"},
                                              {"0.005", "~0.01"},
                                              {"-0.004", "~0.00"},
                                              {"-9.995", "~-10.00"},
                                              {"99.995", "!null"},
                                              {"100", "!null"},
                                              {R"("NaN")", "!null"},
                                              {R"("1e99999999999")", "!null"}});
  expect_stored(storage_for("decimal(2,2)"), {{"0", "0.00"}, {"0.99", "0.99"}, {"1", "!null"}});
  expect_stored(storage_for("decimal"), {{R"("19.90")", "19.90"}, {"1.5e3", "1500"}, {R"("-Infinity")", R"("-Infinity")"}});
  expect_stored({.kind = TypeKind::kDecimal, .significant_digits = 3},
                {{"12345", "~12300"}, {"0.0012345", "~0.00123"}, {"99950", "~100000"}, {"1.2000", "1.20"}});
}

TEST(Values, RealsKeepTheNearestValue) {
  expect_stored(storage_for("double"), {{"0.1", "0.1"},
                                        {"0.33333333333333333333", "~0.3333333333333333"},
                                        {"9007199254740993", "~9007199254740992"},
                                        {R"("1e999")", "!null"},
                                        {R"("1e-999")", "~0"},
                                        {R"("NaN")", R"("NaN")"}});
  expect_stored({.kind = TypeKind::kFloat, .has_non_finite = false}, {{"0.1", "0.1"}, {R"("Infinity")", "!null"}});
}

TEST(Values, TimesAreRoundedDownAndClamped) {
  expect_stored(storage_for("timestamptz(ms)"), {{R"("2024-01-02 03:04:00+01")", R"("2024-01-02T02:04:00Z")"},
                                                 {R"("1969-12-31T23:59:59.9999Z")", R"(~"1969-12-31T23:59:59.999Z")"},
                                                 {"1500", R"("1970-01-01T00:00:01.5Z")"},
                                                 {R"("infinity")", R"("infinity")"},
                                                 {R"("0000-00-00 00:00:00")", "!null"}});
  expect_stored(
      {.kind = TypeKind::kDate, .min = 0, .max = 30},
      {{R"("infinity")", R"(!"1970-01-31")"}, {R"("0044-03-15 BC")", R"(!"1970-01-01")"}, {R"("1970-01-02T12:00")", R"(~"1970-01-02")"}});
  expect_stored(storage_for("time(0)"),
                {{R"("24:00:00")", R"("24:00:00")"}, {R"("10:00:00.0000000001")", R"(~"10:00:00")"}, {R"("25:00:00")", "!null"}});
}

TEST(Values, BytesBooleansAndUuids) {
  expect_stored(storage_for("binary"), {{R"("\\x00fF")", R"("AP8=")"}, {R"("AP8=")", R"("AP8=")"}, {R"("\\x0")", "!null"}});
  expect_stored(storage_for("boolean"), {{R"("t")", "true"}, {"0", "false"}, {"2", "!null"}});
  expect_stored(storage_for("uuid"),
                {{R"("A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11")", R"("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11")"}, {R"("a0")", "!null"}});
}

TEST(Values, ListsComeFromJsonAndFromPostgresText) {
  expect_stored(storage_for("list<string>"), {{R"("{a,\"b \\\"c\",NULL,\"NULL\"}")", R"(["a","b \"c",null,"NULL"])"},
                                              {R"("{}")", "[]"},
                                              {R"("{a,}")", "!null"},
                                              {R"("{a}b")", "!null"},
                                              {R"("{\"a")", "!null"}});
  Storage numbers = storage_for("list<int32>");
  expect_stored(numbers, {{R"([1,"x"])", "![1,null]"}, {R"("[0:1]={1,2}")", "~[1,2]"}, {R"("{{1},{2}}")", "!null"}});
  numbers.nests = true;
  numbers.has_null = false;
  expect_stored(numbers, {{R"("{{1},{2}}")", "[[1],[2]]"}, {"[[1],[2]]", "[[1],[2]]"}, {"null", "~[]"}, {"7", "![]"}});
}

TEST(Values, AStructReportsAMemberThatItsTypeLacks) {
  expect_stored(storage_for("struct<a:int32,b:map<double>>"),
                {{R"({"b":{"x":1}})", R"({"a":null,"b":{"x":1}})"}, {R"({"a":1,"c":2})", R"(!{"a":1,"b":null})"}});
}

TEST(Values, TheRuleAppliesInsideJson) {
  const Storage json{.kind = TypeKind::kJson, .max = 2, .children = {{.kind = TypeKind::kDecimal, .significant_digits = 20}}};
  expect_stored(json, {{R"("{\"a\": [0.5, null, true]}")", R"({"a":[0.5,null,true]})"},
                       {R"("[0.123456789012345678904]")", "~[0.12345678901234567890]"},
                       {R"("[[[1]],2]")", "![[null],2]"},
                       {R"("null")", "~null"}});
  expect_stored(json, {{R"("[1]")", R"("[1]")"}}, /*has_database_text=*/false);
}

TEST(Values, DecodingAColumnReusesItsBuffers) {
  Decoder decoder;
  Value value;
  JsonDocument document;
  const Storage storage = storage_for("list<decimal(38,30)>");
  ASSERT_EQ(decoder.decode(document.parse(R"("{1,2}")"), storage, true, value), Fit::kExact);
  const void* const digits = value.items()[1].text.data();
  for (const char* json : {"null", "[1]", R"("{3,4}")"}) ASSERT_EQ(decoder.decode(document.parse(json), storage, true, value), Fit::kExact);
  EXPECT_EQ(value.items()[1].text.data(), digits);
}

TEST(Values, LongNamesOfOriginalsStayDistinctAndValid) {
  std::string name;
  for (int i = 0; i < 30; ++i) name += "é";
  EXPECT_EQ(original_column("price"), "_sluice_original_price");
  EXPECT_NE(original_column(name + 'a'), original_column(name + 'b'));
  EXPECT_LE(original_column(name).size(), 63U);
  EXPECT_TRUE(is_utf8(original_column(name)));
}

TEST(PlainName, NeedsNoQuotes) {
  EXPECT_EQ(plain_name("public", "film"), "film");
  EXPECT_EQ(plain_name("", "public.film"), "film");
  EXPECT_EQ(plain_name("sales", "order-lines"), "sales_order_lines");
  EXPECT_EQ(plain_name("", "2024 `a`"), "t_2024__a_");
}

}  // namespace
}  // namespace sluice::values

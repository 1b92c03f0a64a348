// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/value_form.hpp>

#include <gtest/gtest.h>

namespace sluice::compare {
namespace {

void expect_canonical(Form form, std::initializer_list<std::pair<std::string_view, std::string_view>> cases) {
  for (const auto& [text, expected] : cases) {
    std::string out;
    append_canonical(form, text, out);
    EXPECT_EQ(out, expected) << text;
  }
}

TEST(ValueForm, NumbersLoseOnlyTheirSpelling) {
  expect_canonical(Form::kNumber, {{"100", "100"},
                                   {"100.00", "100"},
                                   {"-0.190", "-0.19"},
                                   {"-0.00", "0"},
                                   {"007", "7"},
                                   {"1.5e+3", "1500"},
                                   {"15E-3", "0.015"},
                                   {"10.01", "10.01"},
                                   {"NaN", "NaN"},
                                   {"-Infinity", "-Infinity"},
                                   {"1e9999", "1e9999"},
                                   {"6e+-7", "6e+-7"},
                                   {"12345678901234567890.123456789012", "12345678901234567890.123456789012"},
                                   {"", ""},
                                   {".", "."}});
}

TEST(ValueForm, FloatsCompareAtTheSourcesPrecision) {
  expect_canonical(Form::kFloat,
                   {{"0.1", "0.1"}, {"0.10000000149011612", "0.1"}, {"0.10000001", "0.10000001"}, {"-0", "0"}, {"NaN", "NaN"}});
  expect_canonical(Form::kDouble,
                   {{"0.10000000149011612", "0.10000000149011612"}, {"1e20", "1e+20"}, {"1e+20", "1e+20"}, {"5e-324", "5e-324"}});
}

TEST(ValueForm, TimesLoseOnlyTheirSpelling) {
  expect_canonical(Form::kTime, {{"2024-01-01 10:00:00.500000", "2024-01-01 10:00:00.5"},
                                 {"2024-01-01T10:00:00.5Z", "2024-01-01 10:00:00.5"},
                                 {"2024-01-10 10:00:00+00", "2024-01-10 10:00:00"},
                                 {"2024-01-10 00:00:00.000", "2024-01-10"},
                                 {"0001-01-01 10:00:00+00 BC", "0001-01-01 10:00:00 BC"},
                                 {"00:00:00.000", "00:00:00"},
                                 {"infinity", "infinity"}});
}

TEST(ValueForm, JsonIgnoresSpacingAndMemberOrder) {
  expect_canonical(Form::kJson, {{R"({"b": [2.50, "2.50", []], "a": "\u00e9"})", R"({"a":"é","b":[2.5,"2.50",[]]})"}, {"{", "{"}});
}

}  // namespace
}  // namespace sluice::compare

// SPDX-License-Identifier: Apache-2.0
// The server must read each binary value as it reads the text. SLUICE_TEST_SEED repeats a run.
#include "binary_format.hpp"

#include <array>
#include <iostream>
#include <random>

#include <sluice/change/postgres_oids.hpp>

#include "database.hpp"

namespace sluice::postgres {
namespace {

std::string printed_by_server(PGconn* connection, Oid type, const std::string& value, int format) {
  const char* const data = value.c_str();
  const auto size = static_cast<int>(value.size());
  const Rows rows(PQexecParams(connection, "SELECT $1::text", 1, &type, &data, &size, &format, 0));
  return rows.status() == PGRES_FATAL_ERROR ? "rejected" : rows.text(0, 0);
}

TEST(BinaryFormat, TheServerReadsTheSameValueAsFromText) {
  const Client guard;
  const std::unique_ptr<PGconn, void (*)(PGconn*)> server(PQconnectdb("dbname=postgres options=-cTimeZone=UTC"), PQfinish);
  const char* const given = std::getenv("SLUICE_TEST_SEED");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  const std::uint64_t seed = given == nullptr ? std::random_device()() : std::stoull(given);
  std::cout << "SLUICE_TEST_SEED=" << seed << '\n';
  std::mt19937_64 random(seed);
  const std::vector<std::pair<Oid, Lines>> samples{
      {oid::kBool, {"t", "false"}},
      {oid::kInt2, {"-32768", "0"}},
      {oid::kInt4, {"2147483647"}},
      {oid::kInt8, {"-9223372036854775808"}},
      {oid::kFloat4, {"3.4028235e+38", "1e-45", "-0"}},
      {oid::kFloat8, {"0.1", "9.999999999999999e+22", "5e-324"}},
      {oid::kNumeric, {"-0.00", "10000", "19.90", "0.000012300", "123456789012345678901234567890.123456789"}},
      {oid::kDate, {"0001-01-01", "2024-02-29"}},
      {oid::kTime, {"24:00:00", "12:34:56.789012"}},
      {oid::kTimestamp, {"1999-12-31T23:59:59.999999", "2024-01-02", "2024-01-02 03:04:05Z"}},
      {oid::kTimestampTz, {"1969-12-31 23:59:59.5-14:30", "9999-12-31T24:00:00+0100", "2024-01-02T03:04:05"}},
      {oid::kUuid, {"A0EEBC99-9c0b-4ef8-bb6d-6bb9bd380a11"}},
      {oid::kBytea, {"\\x", "\\x00fF"}},
      {oid::kJsonb, {R"({"a": [1.0, "b"]})"}},
      {oid::kText, {"", "a\\\t"}},
      {oid::array_of(oid::kText), {"{}", R"({a,NULL,"NULL","\"\\ ,",""})"}},
      {oid::array_of(oid::kNumeric), {R"({1.50,"2",NULL})"}}};
  constexpr std::string_view kInserted = "00123459-+.:eETtZzl \\\",{}";
  for (const auto& [type, texts] : samples) {
    const Oid element = oid::element_of(type);
    for (std::size_t round = 0; round < 1000; ++round) {
      std::string text = texts[round % texts.size()];
      for (auto edits = round < texts.size() ? 0 : 1 + (random() % 3); edits > 0; --edits) {
        const std::array draws{random(), random(), random(), random()};
        text.replace(draws[0] % (text.size() + 1), draws[1] % 3, draws[2] % 3, kInserted[draws[3] % kInserted.size()]);
      }
      std::string binary;
      if (!append_binary_value({.base = element == 0 ? type : element, .element = element}, text, binary)) {
        EXPECT_GE(round, texts.size()) << text << " has no binary form";
        continue;
      }
      EXPECT_EQ(printed_by_server(server.get(), type, binary.substr(4), 1), printed_by_server(server.get(), type, text, 0)) << text;
    }
  }
}

}  // namespace
}  // namespace sluice::postgres

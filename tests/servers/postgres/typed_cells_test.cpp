// SPDX-License-Identifier: Apache-2.0
// A snapshot with binary COPY must give the same bytes as one with the server's text. SLUICE_TEST_SEED repeats a run.
#include <cmath>
#include <iostream>
#include <random>

#include <sluice/blocks/typed.hpp>
#include <sluice/values/bytes.hpp>

#include "cdc_source.hpp"
#include "database.hpp"

namespace sluice::postgres {
namespace {

class TypedCells : public ::testing::Test {
 protected:
  static constexpr int kRandomValues = 3000;

  static std::uint64_t seed() {
    const char* const given = std::getenv("SLUICE_TEST_SEED");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
    const std::uint64_t value = given != nullptr ? std::stoull(given) : std::random_device()();
    std::cout << "SLUICE_TEST_SEED=" << value << std::endl;
    return value;
  }

  // The key and the row of each event of table t, which must be too large for one poll.
  Lines read(bool takes_blocks) {
    testing::SourceOf<CdcSource> source;
    EXPECT_EQ(problem(source->open(settings(R"("tables": ["t"], "mirror_protocol": 2, "snapshot_only": true)"))), "");
    Lines rows;
    for (const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(120); std::chrono::steady_clock::now() < end;) {
      const auto report =
          source->poll({.max_records = 200, .max_record_bytes = 1U << 20U, .wait = Duration(20), .takes_blocks = takes_blocks});
      if (report.failure) throw std::runtime_error(problem(report.failure));
      EXPECT_EQ(report.result_requested ? problem(source->ack()) : "", "");
      for (const testing::TakenRecord& record : report.records) {
        if (!record.payload) return rows;  // the end marker
        rows.push_back(record.key.value_or("") + record.payload->substr(0, record.payload->rfind(R"(,"source":)")));
        if (rows.size() > 1) continue;
        EXPECT_EQ(db_.holds("EXISTS (SELECT FROM pg_stat_activity WHERE query LIKE 'COPY%binary);%')"), takes_blocks);
      }
    }
    throw std::runtime_error("the snapshot did not end");
  }

  void compare_snapshots() {
    const Lines expected = read(/*takes_blocks=*/false);
    const Lines found = read(/*takes_blocks=*/true);
    ASSERT_EQ(Lines{std::to_string(found.size() - 1)}, db_("SELECT count(*) FROM t"));
    for (std::size_t i = 0; i < found.size(); ++i) ASSERT_EQ(found[i], expected.at(i));
  }

  // `listed` has the items of an array. The function any_size(N) gives a number of either sign with up to N bits.
  void check(const std::string& type, const std::string& listed, const std::string& random_value) {
    SCOPED_TRACE(type);
    db_(
        fmt::format("SELECT setseed(0.{0}); DROP TABLE IF EXISTS t; CREATE TABLE t AS SELECT unnest('{{NULL,{2}}}'::{1}[]) v "
                    "UNION ALL SELECT ({3})::{1} FROM generate_series(1, {4})",
                    random_(), type, listed, random_value, kRandomValues));
    compare_snapshots();

    // Stored keys, and the comparison with streamed changes, need the server's own spelling.
    const auto fact = [&](const char* name) {
      return db_(fmt::format("SELECT {} FROM pg_type WHERE oid = '{}'::regtype", name, type)).at(0);
    };
    const blocks::Encoding encoding = blocks::encoding_of(static_cast<Oid>(std::stoul(fact("oid"))));
    std::string buffer;
    for (const std::string_view line :
         db_(fmt::format("SELECT concat(encode({}(v), 'hex'), ' ', v) FROM t WHERE v IS NOT NULL", fact("typsend")))) {
      std::string bytes;
      ASSERT_TRUE(values::decode_hex(line.substr(0, line.find(' ')), bytes));
      ASSERT_EQ(blocks::postgres_text(encoding, bytes, buffer), line.substr(line.find(' ') + 1));
    }
  }

  // The powers of two and ten, ties between two values, and random bits, each with its neighbours.
  template <typename Real, typename Bits>
  std::string reals() {
    using Limits = std::numeric_limits<Real>;
    std::string list = "NaN,Infinity,-Infinity,0,-0";
    const auto add = [&](long double wide) {
      if (!(std::abs(wide) <= Limits::max())) return;
      const auto value = static_cast<Real>(wide);
      for (const Real toward : {value, Limits::lowest(), Limits::max()}) list += fmt::format(",{}", std::nextafter(value, toward));
    };
    add(Limits::max());
    for (int power = Limits::min_exponent - Limits::digits; power < Limits::max_exponent; ++power) add(std::ldexp(1.0L, power));
    for (int power = Limits::min_exponent10; power <= Limits::max_exponent10; ++power) add(std::pow(10.0L, power));
    const std::uint64_t tie_min = std::uint64_t{1} << Limits::digits;
    for (std::uint64_t fives = 5; fives < 2 * tie_min; fives *= 5) {
      for (int twos = 0; twos < 90; ++twos)
        add(std::ldexp(static_cast<long double>((((tie_min + (random_() % tie_min)) / fives) | 1U) * fives), twos));
    }
    for (int i = 0; i < kRandomValues; ++i) add(std::bit_cast<Real>(static_cast<Bits>(random_())));
    return list;
  }

  Client db_ = fresh_database(R"(
      SET TimeZone = UTC; SET DateStyle = ISO;
      CREATE FUNCTION any_size(bits float8) RETURNS float8 LANGUAGE sql AS 'SELECT (2 * random() - 1) * 2 ^ (random() * bits)')");
  std::mt19937_64 random_{seed()};
};

TEST_F(TypedCells, IntegersAndBytesEqualTheServersText) {
  check("bool", "t,f", "random() < 0.5");
  check("int2", "-32768,32767", "any_size(14.9)");
  check("int4", "-2147483648,2147483647", "any_size(30.9)");
  check("int8", "-9223372036854775808,9223372036854775807", "any_size(62.9)");
  check("uuid", std::string(32, '0'), "md5(random()::text)");
  // The long value needs a record.
  check("bytea", std::string(300'000, 'x'), "substr(sha512(random()::text::bytea), 1, abs(any_size(6))::int)");
}

TEST_F(TypedCells, FloatsEqualTheServersText) {
  check("float4", reals<float, std::uint32_t>(), "any_size(60) / 1e6");
  check("float8", reals<double, std::uint64_t>(), "any_size(100) / 1e6");
}

TEST_F(TypedCells, NumericsEqualTheServersText) {
  const std::string infinities = db_.holds("current_setting('server_version_num')::int >= 140000") ? "Infinity,-Infinity," : "";
  check("numeric", infinities + "NaN,0,0.000,0e-90,19.90,-0.0001,0.00001,9999,10000,100000001,1e131071,-1e-16383",
        "round(any_size(60)::numeric * random()::numeric * 10.0 ^ any_size(7)::int, abs(any_size(7))::int)");
  check("numeric(12,2)", "NaN,0,-9999999999.99", "any_size(33)");
}

TEST_F(TypedCells, TimesEqualTheServersText) {
  const std::string days =
      "infinity,-infinity,4714-11-24 BC,0001-02-29 BC,0001-12-31 BC,0001-01-01,1900-03-01,2000-02-29,9999-12-31,10000-01-01";
  const std::string clock = "time '00:00' + round((random() * 86400)::numeric, (random() * 6)::int) * interval '1 s'";
  check("date", days + ",5874897-12-31", "date '2000-01-01' + greatest(any_size(30), -2451545 * random())::int");
  check("time", "00:00,24:00,23:59:59.999999,00:00:00.000001", clock);
  for (const char* const type : {"timestamp", "timestamptz"}) {
    check(type, days + ",294276-12-31 23:59:59.999999,1999-12-31 23:59:59.999999,0001-12-31 23:59:59.5 BC",
          "date '2000-01-01' + greatest(any_size(26), -2451545 * random())::int + " + clock);
  }
}

// The key's order differs from that of its text.
TEST_F(TypedCells, OtherTypesKeepTheTextOfTheirOutputFunction) {
  db_(R"(CREATE DOMAIN flag AS bool; CREATE DOMAIN doc AS jsonb; CREATE TYPE pair AS (a int, b text); CREATE TYPE mood AS ENUM ('', 'é');
      CREATE TABLE t AS SELECT inet '10.0.0.0' + n printed, true::flag, '{"a":1.0}'::doc, (ARRAY['(,)'::pair, NULL])[1 + n % 2] pair,
        (enum_range(NULL::mood))[n % 3] mood, 'a'::char(3), ' [1 ]'::json, E'\\N\t"é'::varchar, ARRAY[n, NULL] list,
        n, n n2, n n3, n n4, n n5, n n6 FROM generate_series(1, 3000) n;
      ALTER TABLE t ADD PRIMARY KEY (printed))");
  compare_snapshots();
}

}  // namespace
}  // namespace sluice::postgres

// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <random>

#include <sluice/gzip.hpp>

#include "csv_reference.hpp"
#include "source_fixture.hpp"

namespace sluice::file_source {
namespace {

class FileSourceBlocks : public ::testing::Test {
 protected:
  struct Delivery {
    std::map<std::string, Lines> by_key;
    std::uint32_t blocks = 0;
    std::size_t records = 0;
  };

  static std::uint64_t printed_seed() {
    const char* given = std::getenv("SLUICE_TEST_SEED");
    const std::uint64_t seed = given != nullptr ? std::stoull(given) : std::random_device()();
    fmt::print("SLUICE_TEST_SEED={}\n", seed);
    return seed;
  }

  std::string pick(std::initializer_list<std::string_view> texts) { return std::string(texts.begin()[random_() % texts.size()]); }

  std::string csv(std::size_t rows, bool has_bad_rows) {
    std::string text = "id,\"to\"\"tal\",paid,at,note\n";
    for (std::size_t id = 0; id < rows; ++id) {
      if (has_bad_rows && random_() % 200 == 0) text += pick({"1,2\n", "\n", "1,,,,\xFF\n", "1,,,,x,,\n"});
      text += fmt::format("{},{},{},{},{}{}", id, pick({"19.90", "-3", "", "\"4\""}), pick({"TRUE", "false", ""}),
                          pick({"2024-02-29 10:00:00+01", ""}),
                          pick({"", "\"\"", "\"a,\"\"b\"\"\"", "\"two\r\nlines\"", "\xC3\xA9\t\\\x01", "5\" disk"}), pick({"\n", "\r\n"}));
    }
    return text;
  }

  std::string log(std::size_t lines) {
    std::string text = fmt::format("start {}\n", random_());
    for (std::size_t n = 0; n < lines; ++n) {
      if (random_() % 200 == 0) text += pick({"not \xFF text\n", std::string(700, 'x') + "\n"});
      text += pick({"", fmt::format("line {}", n), "{\"a\":\"\xC3\xA9\\n\"}", "  at frame"}) + pick({"\n", "\r\n"});
    }
    return text;
  }

  // With blocks, it also rejects batches and restarts the source at random. A restart gives unread files new keys, so it waits for all
  // `keys`.
  Delivery deliver(const std::string& settings, const PollLimits& limits, std::size_t keys = 0) {
    Delivery delivery;
    std::optional<testing::SourceOf<FileSource>> source;
    std::optional<std::string> state;
    for (int idle = 0; idle < 3;) {
      if (!source) {
        source.emplace().host().use_manual_clock();
        EXPECT_FALSE((*source)->open(
            fmt::format(R"({{"paths": ["{}"], "compression": "auto", "partial_line_wait": "never", {}}})", folder_.file("*"), settings),
            state));
      }
      const PollReport report = (*source)->poll(limits);
      EXPECT_FALSE(report.failure) << report.failure->text;
      idle = report.records.empty() ? idle + 1 : 0;
      if (idle > 0) continue;
      if (limits.takes_blocks && random_() % 8 == 0) {
        EXPECT_FALSE((*source)->nack());
        source->host().advance(Duration(1000));  // the next rescan retries a failed file
        continue;
      }
      EXPECT_FALSE((*source)->ack());
      delivery.blocks += report.blocks;
      delivery.records += report.records.size();
      for (const testing::TakenRecord& record : report.records) {
        std::string text =
            fmt::format("{} {} {} {}", *record.payload, static_cast<int>(record.format), record.partition, record.origin_timestamp_us);
        for (const auto& [name, value] : record.headers) text += fmt::format(" {}={}", name, value);
        delivery.by_key[record.key.value_or("none")].push_back(std::move(text));
      }
      state = (*source)->stored_state();
      if (delivery.by_key.size() == keys && random_() % 8 == 0) source.reset();
    }
    return delivery;
  }

  // The driver expands blocks, so it takes only a part of each with the small byte limit.
  void expect_same_records(const std::string& settings, std::size_t records_min) {
    const Delivery expected = deliver(settings, {.takes_blocks = false});
    EXPECT_EQ(expected.blocks, 0U);
    EXPECT_GE(expected.records, records_min);
    for (const PollLimits& limits : {PollLimits{.max_records = 17}, PollLimits{.max_records = 300}, PollLimits{.max_bytes = 9000}}) {
      const Delivery found = deliver(settings, limits, expected.by_key.size());
      EXPECT_TRUE(found.by_key == expected.by_key) << settings << ": " << found.records << " of " << expected.records << " records";
      blocks_ += found.blocks;
    }
    EXPECT_GT(std::exchange(blocks_, 0), 0U);
  }

  testing::TempFolder folder_;
  std::mt19937_64 random_{printed_seed()};
  std::uint32_t blocks_ = 0;
};

TEST_F(FileSourceBlocks, CsvRowsEqualTheirRecords) {
  folder_.write("a.csv", csv(2000, true));
  folder_.write("b.csv.gz", gzip_compress(csv(500, true)));
  folder_.write("c.csv", "id;other\n1;x\n");
  expect_same_records(R"("format": "csv", "csv": {"keep_bad_rows": true, "infer_types": true})", 2500);
  expect_same_records(R"("format": "csv", "csv": {"keep_bad_rows": true, "null_values": ["-3"]})", 2500);
}

TEST_F(FileSourceBlocks, RowsBeforeABadRowAreDeliveredOnce) {
  folder_.write("a.csv", csv(60, false) + "1,2\n61,,,,\n");
  expect_same_records(R"("format": "csv", "include_metadata": false, "csv": {"infer_types": true})", 60);
}

TEST_F(FileSourceBlocks, LinesEqualTheirRecords) {
  folder_.write("a.log", log(2000) + "unfinished");
  folder_.write("b.log.gz", gzip_compress(log(500) + "partial"));
  for (char name = 'c'; name < 'm'; ++name) folder_.write(std::string(1, name), log(random_() % 40));
  expect_same_records(R"("max_line_bytes": "600B")", 2500);
  expect_same_records(R"("max_line_bytes": "600B", "long_line": "skip", "multiline": {"timeout": "1h", "start_pattern": "^\\S"})", 1000);
}

TEST_F(FileSourceBlocks, AWiderTypeStartsANewBlock) {
  folder_.write("a.csv", "id,n\n1,1\n");
  testing::SourceOf<FileSource> source;
  ASSERT_FALSE(source->open(fmt::format(R"({{"paths": ["{}"], "format": "csv", "csv": {{"infer_types": true}}}})", folder_.file("*"))));
  ASSERT_EQ(source->poll().records.size(), 1U);
  ASSERT_FALSE(source->ack());
  for (int row = 0; row < 40; ++row) folder_.append("a.csv", row == 20 ? "1,x\n" : "1,2\n");
  const PollReport report = source->poll();
  ASSERT_EQ(report.records.size(), 40U);
  EXPECT_EQ(report.blocks, 2U);
  EXPECT_EQ(report.records[19].payload, R"({"id":1,"n":2})");
  EXPECT_EQ(report.records[21].payload, R"({"id":1,"n":"2"})");
  EXPECT_NE(report.records[19].headers, report.records[20].headers);
}

TEST_F(FileSourceBlocks, TheScannerAgreesWithTheParser) {
  for (int round = 0; round < 20'000; ++round) {
    std::string line;
    for (auto cells = random_() % 12; cells > 0; --cells) {
      line += pick({"", "N", "\"\"", "\"a,\t\"\"b\"", "\"\"\"\"", "5\"", "\xAC\xA2", std::string(random_() % 80, 'x')});
      line += random_() % 10 == 0 ? pick({"", "\"", "\\", "\t"}) : ",";
    }
    ASSERT_TRUE(scanner_agrees_with_parser(line, random_())) << line;
  }
}

TEST_F(FileSourceBlocks, InferenceAgreesWithTheValueParsers) {
  constexpr std::string_view kCharacters = "0123456789-+:.TtZze /";
  for (int round = 0; round < 100'000; ++round) {
    std::string text = pick({"-0.010", "-9223372036854775807", "2000-02-29", "0001-12-31T23:59:59Z", "2024-04-30 10:00:00.123456-14:59"});
    for (auto edits = random_() % 3; edits > 0; --edits)
      text.replace(random_() % (text.size() + 1), random_() % 4, random_() % 2, kCharacters[random_() % kCharacters.size()]);
    ASSERT_TRUE(inference_agrees_with_parsers(text)) << text;
  }
}

}  // namespace
}  // namespace sluice::file_source

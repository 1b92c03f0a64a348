// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/verify.hpp>

#include <gtest/gtest.h>

#include <sluice/testing/test_host.hpp>

namespace sluice::mirror {
namespace {

// Holds documents whose id is the exact text of their key, and returns two per page.
class VerifiedDocuments : public TableTarget {
 public:
  explicit VerifiedDocuments(std::vector<StoredRow> rows) : rows_(std::move(rows)) {}

  std::string name_of(const SourceName& source) override { return std::string(source.table); }
  std::optional<TableFacts> inspect(const std::string& /*table*/) override { return TableFacts(); }
  void create(const Table& /*table*/) override { ADD_FAILURE(); }
  void alter(const Table& /*table*/, const ColumnChange& /*change*/) override { ADD_FAILURE(); }
  void rename(const Table& /*from*/, const std::string& /*to*/) override { ADD_FAILURE(); }
  void publish(const Table& /*staging*/, bool /*redefines*/) override { ADD_FAILURE(); }
  void drop(const Table& /*staging*/) override { ADD_FAILURE(); }
  void write(const Table& /*table*/, const RowOperation& /*operation*/) override { ADD_FAILURE(); }
  void write_state(const std::string& /*key*/, const std::optional<std::string>& /*value*/) override { ADD_FAILURE(); }
  std::optional<std::string> read_state(const std::string& key) override {
    if (key == "test:job") return "job:";
    return key == "job:head" ? std::optional(R"({"spills":0,"entries":{"adopted/public.items":"stream/topic "}})") : std::nullopt;
  }
  RowPage read(const Table& /*table*/, const RowQuery& query) override {
    RowPage page;
    for (std::size_t i = query.cursor.empty() ? 0 : std::stoul(std::string(query.cursor)); i < rows_.size(); ++i) {
      if (page.rows.size() == std::min<std::size_t>(query.limit, 2)) return {.rows = page.rows, .cursor = std::to_string(i)};
      bool matches = query.matches.empty();
      for (const std::vector<Field>& key : query.matches) {
        std::string id;
        append_json_object(key, id);
        matches = matches || id == rows_[i].id;
      }
      if (matches) page.rows.push_back(rows_[i]);
    }
    return page;
  }

 private:
  std::vector<StoredRow> rows_;
};

// Has 10,000 rows, and takes a fixed time for each query and for each row.
class SlowDocuments final : public VerifiedDocuments {
 public:
  SlowDocuments(Duration latency, Duration per_row) : VerifiedDocuments({}), latency_(latency), per_row_(per_row) {
    host_.use_manual_clock();
  }

  RowPage read(const Table& /*table*/, const RowQuery& query) override {
    constexpr std::size_t kRows = 10'000;
    const std::size_t first = query.cursor.empty() ? 0 : std::stoul(std::string(query.cursor));
    const std::size_t count = sizes.emplace_back(std::min(query.limit, kRows - first));
    host_.advance(latency_ + (per_row_ * static_cast<int>(count)));
    return {.rows = std::vector<StoredRow>(count, {.values = "{}"}), .cursor = first + count < kRows ? std::to_string(first + count) : ""};
  }
  // Returns the number of rows in the first page.
  std::int64_t scan() {
    const Context context(host_.table());
    const char* const request = R"({"schema":"public","name":"items","output":"cells","columns":[{"name":"v","form":"text"}]})";
    JsonDocument document;
    return document.parse(verify_action(*this, context, {"compare_scan", request}, /*shared=*/false))["count"].as_int64().value_or(0);
  }

  std::vector<std::size_t> sizes;

 private:
  testing::TestHost host_;
  Duration latency_;
  Duration per_row_;
};

TEST(VerifyPages, GrowDespiteTheFixedLatencyOfAQuery) {
  for (const int latency_ms : {1, 150, 3000}) {
    SlowDocuments target(Duration(latency_ms), Duration(0));
    EXPECT_EQ(target.scan(), 10'000) << latency_ms;
    EXPECT_LE(target.sizes.size(), 8) << latency_ms;
  }
}

TEST(VerifyPages, StaySmallIfTheRowsAreSlow) {
  SlowDocuments target(Duration(1), Duration(2));
  EXPECT_LT(target.scan(), 2000);
  EXPECT_EQ(std::ranges::max(target.sizes), 256);
}

class VerifyTargetTest : public ::testing::Test {
 protected:
  // Returns a member of the result as JSON.
  std::string act(const char* action, std::vector<StoredRow> rows, const std::string& arguments, const char* member) {
    VerifiedDocuments target(std::move(rows));
    const std::string request = R"({"schema":"public","name":"items",)" + arguments + '}';
    JsonDocument document;
    std::string out;
    document.parse(verify_action(target, context_, {action, request}, /*shared=*/false))[member].append_json(out);
    return out;
  }

  std::string checksum(const std::string& form, const std::string& members) {
    return act("compare_scan", {{.values = '{' + members + '}'}}, R"("output":"checksum","columns":[{"name":"v","form":")" + form + "\"}]",
               "sum");
  }

 private:
  testing::TestHost host_;
  Context context_{host_.table()};
};

TEST_F(VerifyTargetTest, AStaleFieldChangesTheRow) {
  EXPECT_EQ(checksum("text", R"("v":"a")"), checksum("text", R"("_id":1,"dropped":null,"v":"a")"));
  EXPECT_NE(checksum("text", R"("v":"a")"), checksum("text", R"("dropped":1,"v":"a")"));
}

TEST_F(VerifyTargetTest, ComparesValuesAndNotTheirSpelling) {
  EXPECT_EQ(checksum("text", R"("v":null)"), checksum("text", ""));
  EXPECT_NE(checksum("text", R"("v":"")"), checksum("text", ""));
  EXPECT_EQ(checksum("number", R"("v":"1.50")"), checksum("number", R"("v":1.5)"));
  EXPECT_EQ(checksum("padded", R"("v":"a  ")"), checksum("text", R"("v":"a")"));
  EXPECT_EQ(checksum("json", R"("v":"{\"b\": 1, \"a\": 2}")"), checksum("json", R"("v":{"a":2,"b":1})"));
}

// A value of the form "time" is not hashed, so it stands for the digest that a database would send.
TEST_F(VerifyTargetTest, HashesALongValueAsADatabaseDoes) {
  const std::string digest = checksum("time", R"("v":"cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0")");
  EXPECT_EQ(checksum("text", R"("v":")" + std::string(1'000'000, 'a') + '"'), digest);
  std::string bytes = R"("v":"\\x)";
  for (int i = 0; i < 1'000'000; ++i) bytes += "61";
  EXPECT_EQ(checksum("bytes", bytes + '"'), digest);
}

TEST_F(VerifyTargetTest, ScansEveryPageAndFindsKeysInTheTargetsSpellingAndOrder) {
  std::vector<StoredRow> rows;
  for (const std::string price : {"1.00", "1.50", "2.25", "3.00", "4.00"}) {
    const std::string key = R"({"price":")" + price + R"(","at":"2024-02-03T00:00:00.000Z"})";
    rows.push_back({.id = key, .values = key});
  }
  const std::string columns = R"j("columns":[{"name":"at","form":"time","type":"event value of mysql:timestamp(3)","key":true},
                                             {"name":"price","form":"number","key":true}],)j";
  EXPECT_EQ(act("compare_scan", rows, columns + R"("output":"cells")", "count"), "5");
  for (const std::string price : {"1.5", "3"}) {
    std::string arguments = columns;
    arguments.append(R"("keys":[["2024-02-03",")").append(price).append("\"]]");
    EXPECT_TRUE(act("compare_find", rows, arguments, "states").starts_with("[[[1,")) << price;
  }
  EXPECT_EQ(act("compare_find", rows, columns + R"("keys":[["2024-02-03","no number"]])", "states"), "[[[0,0,0]]]");
}

}  // namespace
}  // namespace sluice::mirror

// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <sluice/testing/conformance.hpp>

#include "../support.hpp"
#include "mysql_sink.hpp"

namespace sluice::mysql_sink {
namespace {

using Lines = std::vector<std::string>;

class TextTable final : public testing::SinkSubjectOf<MysqlSink> {
 public:
  TextTable() {
    sql_.query("DROP TABLE IF EXISTS t, countdown, sluice_offsets");
    sql_.query("CREATE TABLE t (id SERIAL, body LONGTEXT)");
    sql_.query("CREATE TABLE countdown ENGINE=MEMORY SELECT -1 AS n");  // survives a rollback
  }

  [[nodiscard]] std::string config() const override { return testing::adapter_variable("SLUICE_TEST_CONFIG"); }
  Lines stored() override {
    Lines out;
    for (auto& row : sql_.query("SELECT body FROM t ORDER BY id")) out.push_back(std::move(row[0]));
    return out;
  }
  // Fails after the rows are written, when the offset is stored.
  void fail_store(std::size_t n) override {
    sql_.query(fmt::format("UPDATE countdown SET n = {}", n + 1));
    sql_.query(
        "CREATE OR REPLACE TRIGGER fail BEFORE UPDATE ON sluice_offsets FOR EACH ROW BEGIN UPDATE countdown SET n = n - 1; "
        "IF (SELECT n FROM countdown) = 0 THEN SIGNAL SQLSTATE '40001'; END IF; END");
  }
  void refuse(const std::string& payload) override { sql_.query(fmt::format("ALTER TABLE t ADD CHECK (body <> '{}')", payload)); }
  void hang() override { sql_.query("LOCK TABLES t READ"); }
  bool wait_until_hanging(std::chrono::milliseconds /*wait_max*/) override {
    return !sql_.query("SELECT 1 FROM information_schema.processlist WHERE state LIKE 'Waiting for table%'").empty();
  }
  void let_go() override { sql_.query("UNLOCK TABLES"); }

 private:
  testing::TestHost host_;
  Context context_{host_.table()};
  Connection sql_{parse_config<Settings>(config()), context_};
};
SLUICE_SINK_CONFORMANCE(MysqlSinkConformance, TextTable);

TEST(MysqlSink, TwoInstancesApplyEachOffsetOnce) {
  TextTable table;
  const testing::TestPartition part;
  std::array<testing::SinkOf<MysqlSink>, 2> sinks;
  for (auto& sink : sinks) {
    ASSERT_FALSE(sink->open(table.config()));
    ASSERT_FALSE(sink->assign({part}).failure);
  }
  EXPECT_EQ(sinks[0]->write(part, Lines{"a"}).durable_next, 1U);
  EXPECT_EQ(sinks[1]->write(part, Lines{"a", "b", "c"}).durable_next, 3U);
  EXPECT_EQ(table.stored(), (Lines{"a", "b", "c"}));
}

TEST(MysqlSink, OnlyAListOfStatementsCanHaveSeveral) {
  const testing::TestHost host;
  const Context context(host.table());
  Connection sql(parse_config<Settings>(testing::adapter_variable("SLUICE_TEST_CONFIG")), context);
  EXPECT_THROW(sql.query("SELECT 1; SELECT 2"), mysql::ServerError);
  EXPECT_EQ(sql.query_until_error(Lines{"SET @n = 1", "SELECT missing", "SET @n = 2"}).size(), 2U);
  EXPECT_THROW(sql.open_cursor("SELECT 1; SELECT 2"), mysql::ServerError);
  EXPECT_EQ(sql.query("SELECT @n, ';'").at(0), (Lines{"1", ";"}));
  sql.open_cursors(Lines{"SELECT 1", "SELECT 2", "SELECT 3"});
  sql.open_cursor("SELECT 2");
  EXPECT_EQ(sql.next_row().front(), "2");
  EXPECT_EQ(sql.query("SELECT 4").at(0), Lines{"4"});
}

TEST(MysqlSink, StatementTimesOutWithoutACancel) {
  auto settings = parse_config<Settings>(testing::adapter_variable("SLUICE_TEST_CONFIG"));
  settings.timeout = std::chrono::seconds(1);
  const testing::TestHost host;
  const Context context(host.table());
  EXPECT_THROW(Connection(settings, context).query("DO SLEEP(30)"), ConnectorError);
}

}  // namespace
}  // namespace sluice::mysql_sink

// SPDX-License-Identifier: Apache-2.0
#include "database.hpp"
#include "postgres_sink.hpp"

namespace sluice::postgres {
namespace {

using Records = std::vector<testing::TestRecord>;

class TextTable final : public testing::SinkSubjectOf<PostgresSink> {
 public:
  [[nodiscard]] std::string config() const override { return settings(R"("table": "t", "payload_column": "body")"); }
  Lines stored() override { return db_("SELECT body FROM t ORDER BY id"); }
  void fail_store(std::size_t n) override { db_(fmt::format("ALTER SEQUENCE countdown RESTART -{}", n)); }
  void refuse(const std::string& payload) override { db_(fmt::format("ALTER TABLE t ADD CHECK (body <> '{}')", payload)); }
  void hang() override { db_("BEGIN; LOCK t"); }
  bool wait_until_hanging(std::chrono::milliseconds /*wait_max*/) override { return db_.blocks_somebody(); }
  void let_go() override { db_("ROLLBACK"); }

 private:
  Client db_ = fresh_database(
      "CREATE SEQUENCE countdown MINVALUE -99 START 1; CREATE TABLE t (id serial, body text, "
      "CHECK (nextval('countdown') <> 0 OR pg_terminate_backend(pg_backend_pid())))");
};
SLUICE_SINK_CONFORMANCE(PostgresSinkConformance, TextTable);

// An open sink with one partition.
struct Writer {
  explicit Writer(std::string_view members, testing::TestPartition partition = {}) : part(std::move(partition)) {
    EXPECT_EQ(problem(sink->open(settings(members))), "");
    next = sink->assign({part}).resume_next.at(0);
  }
  // Writes as the daemon does, and returns the rejected payloads.
  Lines write(Records records) {
    Lines rejected;
    for (auto& record : records) record.offset = next++;
    while (!records.empty()) {
      const auto report = sink->write(part, records);
      EXPECT_EQ(problem(report.failure), "");
      if (report.failed.empty()) break;
      rejected.push_back(records[report.failed[0].index].payload.value_or("tombstone"));
      records.erase(records.begin(), records.begin() + report.failed[0].index + 1);
    }
    return rejected;
  }

  testing::TestPartition part;
  testing::SinkOf<PostgresSink> sink;
  std::uint64_t next = 0;
};

testing::TestRecord insert_event(int index, const std::string& generation = "a") {
  return {.payload = fmt::format(R"({{"op":"c","after":{{"n":{0}}},"source":{{"table":"t","commit_lsn":9,"index":{0}}}}})", index),
          .headers = {{"postgres.generation", generation}}};
}

TEST(PostgresSink, MapsJsonFieldsAlikeWithAndWithoutCopy) {
  const Client db = fresh_database("CREATE TABLE t (n numeric, s text, j jsonb, a text[], z text, d int DEFAULT 7)");
  const std::string row =
      "\xEF\xBB\xBF"
      R"({"n":12345678901234567890.10,"s":"\\N\t1\r\n\\.","j":"x","a":["a,\"b",null,"NULL"],"z":null})"
      "\r\n";
  EXPECT_EQ(Writer(R"("table": "t")").write(Records(40, {.payload = row})), Lines{});
  EXPECT_EQ(db(R"(SELECT count(*) FROM t WHERE n::text = '12345678901234567890.10' AND s = E'\\N\t1\r\n\\.' AND j = '"x"'
                  AND a = ARRAY['a,"b', NULL, 'NULL'] AND z IS NULL AND d = 7)"),
            Lines{"40"});
}

TEST(PostgresSink, CopiesInBinaryUntilAValueNeedsText) {
  const Client db = fresh_database(
      "CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN price AS numeric(4, 2);"
      "CREATE TABLE t (m mood[], p price, c char(3), d date, command text DEFAULT current_query())");
  Records records(40, {.payload = R"({"m":["ok"],"p":1.5,"c":"a","d":"2024-01-02"})"});
  records[30].payload = R"({"m":["ok"],"p":1.5,"c":"a","d":"January 2, 2024"})";
  EXPECT_EQ(Writer(R"("table": "t")").write(records), Lines{});
  EXPECT_EQ(db("SELECT DISTINCT (m, p, c, d)::text FROM t"), Lines{R"(({ok},1.50,"a  ",2024-01-02))"});
  EXPECT_EQ(db("SELECT right(command, 7) || count(*) FROM t WHERE command LIKE 'COPY%' GROUP BY command ORDER BY count(*)"),
            (Lines{"M STDIN10", "binary)14"}));
}

TEST(PostgresSink, BinaryCopyFollowsATypeThatTheOwnerHasChanged) {
  const Client db = fresh_database("CREATE TABLE t (n bigint)");
  Writer writer(R"("table": "t")");
  const Records records(40, {.payload = R"({"n":7})"});
  EXPECT_EQ(writer.write(records), Lines{});
  db("ALTER TABLE t ALTER n TYPE double precision");
  EXPECT_EQ(writer.write(records), Lines{});
  EXPECT_EQ(db("SELECT count(*) FROM t WHERE n = 7"), Lines{"80"});
}

TEST(PostgresSink, StoresConvertedConnectValuesExactlyAndWarnsOfBase64) {
  const Client db = fresh_database("CREATE TABLE topic (id bytea PRIMARY KEY, j jsonb)");
  Writer writer(R"("mode": "upsert")");
  const auto converted = [](const char* key, std::optional<std::string> payload) {
    return testing::TestRecord{.key = key, .payload = std::move(payload), .headers = {{"sluice.values", "postgres_text"}}};
  };
  EXPECT_EQ(writer.write({converted("\\x01", R"({"j":"\"a\""})"),
                          converted("\\x02", R"({"j":"null"})"),
                          converted("\\x03", R"({"j":null})"),
                          converted("\\x04", R"({"id":"\\x04","j":1})"),
                          converted("\\x04", std::nullopt),
                          {.payload = R"({"id":"plain text","j":"null"})"}}),
            Lines{});
  EXPECT_EQ(db("SELECT encode(id, 'escape') || ' ' || coalesce(j::text, 'none') FROM topic ORDER BY id"),
            (Lines{"\x01 \"a\"", "\x02 null", "\x03 none", "plain text \"null\""}));
  EXPECT_TRUE(writer.sink.host().conditions().empty());
  EXPECT_EQ(writer.write({{.payload = R"({"id":"AP8="})"}}), Lines{});
  const auto conditions = writer.sink.host().conditions();
  ASSERT_EQ(conditions.size(), 1U);
  EXPECT_EQ(conditions[0].code + " " + conditions[0].subject, "postgres.base64 topic.id");
}

TEST(PostgresSink, RejectsEachBadRecordAlone) {
  const Client db = fresh_database("CREATE TABLE t (n int NOT NULL, s text)");
  const Lines bad = {
      "{", "[]", "{}", "", R"({"n":"x"})", R"({"n":null})", R"({"n":1,"n":2})", R"({"n":1,"other":2})", R"({"n":1,"s":"a\u0000b"})"};
  Records records;
  for (const std::string& payload : bad) {
    records.insert(records.end(), 30, {.payload = R"({"n":1})"});
    records.push_back({.payload = payload});
  }
  EXPECT_EQ(Writer(R"("table": "t")").write(records), bad);
  EXPECT_EQ(db("SELECT count(*) FROM t"), Lines{"270"});
}

TEST(PostgresSink, PartsOfOneOffsetCommitTogether) {
  const Client db = fresh_database("CREATE TABLE topic (n int)");
  Writer writer(R"("payload_column": "n")");
  Records parts;
  for (const char* payload : {"1", "2", "3", "4", "5", "x", "7", "8", "9"}) {
    parts.push_back({.payload = payload, .offset = parts.size() / 3, .part_index = static_cast<std::uint32_t>(parts.size() % 3)});
  }
  EXPECT_EQ(writer.sink->write(writer.part, parts).failed.at(0).index, 3U);
  EXPECT_EQ(db("TABLE topic"), (Lines{"1", "2", "3"}));
}

TEST(PostgresSink, UpsertsDocumentsByRecordKeyAndDeletesOnTombstones) {
  const Client db = fresh_database("");
  Writer writer(R"("mode": "upsert", "key_columns": ["id"], "payload_column": "doc", "create_tables": true)");
  writer.write({{.key = "a", .payload = "[1]"}, {.key = "b", .payload = "[2]"}, {.key = R"({"id":"a"})", .payload = "[3]"}, {.key = "b"}});
  EXPECT_EQ(db("SELECT id || (doc ->> 0) FROM topic"), Lines{"a3"});
}

TEST(PostgresSink, NamesAndTypesFromRecordsStayText) {
  const Client db = fresh_database("");
  Writer writer(R"("table": "a\"; b", "create_tables": true)");
  writer.write({{.payload = R"({"x\" int, y":"';"})", .headers = {{"postgres.columns", R"({"x\" int, y":["text, z int",-1,0]})"}}}});
  EXPECT_EQ(db(R"(SELECT to_json(t) FROM "a""; b" t)"), Lines{R"({"x\" int, y":"';"})"});
}

TEST(PostgresSink, AMissingTableMovesNoOffset) {
  const Client db = fresh_database("");
  Writer writer(R"("mode": "cdc")");
  const auto report = writer.sink->write(writer.part, {insert_event(1)});
  EXPECT_THAT(problem(report.failure), HasSubstr("does not exist"));
  EXPECT_EQ(db("SELECT next_offset FROM sluice_offsets"), Lines{"0"});
  db("CREATE TABLE t (n int)");
  writer.write({insert_event(1)});
  EXPECT_EQ(db("TABLE t"), Lines{"1"});
}

TEST(PostgresSink, ADeposedInstanceAppliesNothingTwice) {
  const Client db = fresh_database("CREATE TABLE topic (s text)");
  Writer deposed(R"("payload_column": "s")");
  Writer successor(R"("payload_column": "s")", {.epoch = 2});
  successor.write({{.payload = "a"}, {.payload = "b"}});
  deposed.write({{.payload = "a"}});
  deposed.write({{.payload = "b"}, {.payload = "c"}});
  successor.write({{.payload = "c"}, {.payload = "d"}});
  EXPECT_EQ(db("TABLE topic"), (Lines{"a", "b", "c", "d"}));
}

TEST(PostgresSink, SkipsEventsThatTheSourceRepeats) {
  const Client db = fresh_database("CREATE TABLE t (n int)");
  Writer(R"("mode": "cdc")").write({insert_event(1), insert_event(2), insert_event(1)});
  Writer(R"("mode": "cdc")").write({insert_event(2), insert_event(3), insert_event(1, "another source")});
  EXPECT_EQ(db("TABLE t"), (Lines{"1", "2", "3", "1"}));
}

TEST(PostgresSink, ARestoredLogResumesAtItsCommittedOffset) {
  const Client db = fresh_database("CREATE TABLE t (n int)");
  Writer(R"("mode": "cdc")").write({insert_event(1), insert_event(2), insert_event(3)});
  Writer restored(R"("mode": "cdc")", {.committed_next = 1, .cluster_id_low = 5});
  EXPECT_EQ(restored.next, 1U);
  restored.write({insert_event(2), insert_event(4)});
  EXPECT_EQ(db("TABLE t"), (Lines{"1", "2", "3", "4"}));
}

TEST(PostgresSink, StopsIfTheDatabaseLostCommits) {
  const Client db = fresh_database("CREATE TABLE t (n int)");
  Writer writer(R"("mode": "cdc")");
  writer.write({insert_event(1)});
  db("UPDATE sluice_offsets SET next_offset = 0");
  EXPECT_THAT(problem(writer.sink->write(writer.part, {insert_event(2)}).failure), HasSubstr("went back from 1 to 0"));
}

TEST(PostgresSink, StopsIfItsOffsetRowIsDeleted) {
  const Client db = fresh_database("CREATE TABLE t (n int)");
  Writer writer(R"("mode": "cdc")");
  db("DELETE FROM sluice_offsets");
  EXPECT_THAT(problem(writer.sink->write(writer.part, {insert_event(1)}).failure), HasSubstr(R"(has disappeared from "sluice_offsets")"));
}

TEST(PostgresSink, StoresAGenerationWithQuotesAndBackslashes) {
  const Client db = fresh_database("CREATE TABLE t (n int)");
  const std::string generation = R"(a'b\'c"\)";
  EXPECT_EQ(Writer(R"("mode": "cdc")").write({insert_event(1, generation)}), Lines{});
  EXPECT_EQ(db("SELECT jsonb_object_keys(applied) FROM sluice_offsets"), Lines{generation});
  Writer(R"("mode": "cdc")", {.cluster_id_low = 5}).write({insert_event(1, generation), insert_event(2, generation)});
  EXPECT_EQ(db("TABLE t"), (Lines{"1", "2"}));
}

TEST(PostgresSink, RejectsARecordThatFailsAtCommit) {
  const Client db = fresh_database("CREATE TABLE topic (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)");
  EXPECT_EQ(Writer(R"("payload_column": "n")").write({{.payload = "1"}, {.payload = "01"}, {.payload = "2"}}), Lines{"01"});
  EXPECT_EQ(db("TABLE topic"), (Lines{"1", "2"}));
}

TEST(PostgresSink, KeyNamesAreCaseSensitiveAndKeysMayBeNull) {
  const Client db = fresh_database("CREATE TABLE topic (id int UNIQUE, n int)");
  Writer writer(R"("mode": "upsert", "key_columns": ["id"])");
  EXPECT_EQ(writer.write({{.key = R"({"ID":1})", .payload = R"({"n":1})"}, {.payload = R"({"id":null,"n":2})"}}), Lines{R"({"n":1})"});
  EXPECT_EQ(db("SELECT n FROM topic"), Lines{"2"});
}

TEST(PostgresSink, SnapshotEventsOverwriteExistingRows) {
  const Client db = fresh_database("CREATE TABLE t (id int PRIMARY KEY, s text); INSERT INTO t VALUES (30, 'old')");
  Records records(40);
  for (std::size_t id = 0; id < records.size(); ++id) {
    records[id] = {.key = fmt::format(R"({{"id":{}}})", id), .payload = fmt::format(R"({{"op":"r","after":{{"id":{},"s":"new"}}}})", id)};
  }
  EXPECT_EQ(Writer(R"("mode": "cdc", "table": "t")").write(records), Lines{});
  EXPECT_EQ(db("SELECT count(*) FROM t WHERE s = 'new'"), Lines{"40"});
}

TEST(PostgresSink, AKeyChangeLeavesIdentityColumnsAndChildTablesAlone) {
  const Client db = fresh_database(
      "CREATE TABLE t (k int, a int GENERATED ALWAYS AS IDENTITY, b int GENERATED ALWAYS AS IDENTITY);"
      "CREATE TABLE child () INHERITS (t); INSERT INTO t VALUES (1); INSERT INTO child TABLE t");
  Writer writer(R"("mode": "cdc", "table": "t")");
  writer.write({{.key = R"({"k":2,"a":1})",
                 .payload = R"({"op":"c","after":{"k":2,"a":1,"b":1}})",
                 .headers = {{"postgres.columns", "{}"}, {"__debezium.oldkey", R"({"k":1,"a":1})"}}}});
  EXPECT_EQ(db("SELECT k FROM t ORDER BY k"), (Lines{"1", "2"}));
}

TEST(PostgresSink, RejectsATimeOfDayForADescribedDate) {
  const Client db = fresh_database("SELECT 1");
  const auto day = [](std::string_view text) {
    return testing::TestRecord{.payload = fmt::format(R"({{"d":"{}"}})", text), .headers = {{"sluice.types", "struct<d: date>"}}};
  };
  EXPECT_EQ(Writer(R"("table": "t", "create_tables": true)")
                .write({day("2024-01-01"), day("2024-01-02T10:00:00Z"), day("2024-01-03T00:00:00.000+02:00"), day("2024-01-04+02:00")}),
            Lines{R"({"d":"2024-01-02T10:00:00Z"})"});
  EXPECT_EQ(db("SELECT d FROM t ORDER BY d"), (Lines{"2024-01-01", "2024-01-03", "2024-01-04"}));
}

// The records of one table of a change source.
struct MirroredTable {
  std::string name;
  std::string columns;  // the members of the header
  std::string ids;
  int index = 0;

  [[nodiscard]] testing::TestRecord record() const {
    return {.headers = {{"postgres.generation", "a"},
                        {"postgres.columns", '{' + columns + '}'},
                        {"sluice.table", fmt::format(R"({{"connector":"c","origin":"o","id":"1","schema":"public","name":"{}",)"
                                                     R"("phase":"streaming","columns":[{}]}})",
                                                     name, ids)}}};
  }
  testing::TestRecord insert(int id, std::string_view members) {
    testing::TestRecord event = record();
    event.key = fmt::format(R"({{"id":{}}})", id);
    event.payload =
        fmt::format(R"({{"op":"c","after":{{"id":{},{}}},"source":{{"schema":"public","table":"{}","commit_lsn":9,"index":{}}}}})", id,
                    members, name, ++index);
    return event;
  }
  testing::TestRecord bulk(std::string_view kind, std::string_view set, std::string_view where) {
    testing::TestRecord marker = record();
    marker.headers.push_back({"sluice.marker", fmt::format("bulk 9 {}", ++index)});
    marker.headers.push_back({"sluice.bulk", fmt::format(R"({{"kind":"{}","set":{{{}}},"path":[],"where":[{}]}})", kind, set, where)});
    return marker;
  }
};

TEST(PostgresSink, AppliesBulkChangesWithoutRewritingOrScanning) {
  const Client db = fresh_database("SELECT 1");
  Writer writer(R"("mode": "cdc", "create_tables": true)");
  MirroredTable table{.name = "t", .columns = R"("id":[23,-1,1],"parent":[23,-1,0],"code":[25,-1,0])", .ids = "1,2,3"};
  writer.write({table.insert(1, R"("parent":1,"code":"É")"), table.insert(2, R"("parent":2,"code":"Ab")"),
                table.insert(3, R"("parent":3,"code":"é")")});
  const Lines versions = db("SELECT concat(xmin, ctid, pg_relation_filenode('t')) FROM t");
  table.columns += R"(,"b":[17,-1,0],"f":[16,-1,0],"d":[1082,-1,0],"j":[3802,-1,0])";
  table.ids += ",4,5,6,7";
  writer.write({table.bulk("update", R"("b":"\\x00ff","f":true,"d":"0000-00-00","j":"\"it's\"")", "")});
  EXPECT_EQ(db("SELECT DISTINCT concat_ws(' ', b, f, d, j) FROM t"), Lines{R"(\x00ff t -infinity "it's")"});
  EXPECT_EQ(db("SELECT concat(xmin, ctid, pg_relation_filenode('t')) FROM t"), versions);
  EXPECT_EQ(db("SELECT count(*) FROM pg_attrdef WHERE adrelid = 't'::regclass"), Lines{"0"});

  writer.write({table.bulk("update", R"("parent":null)", R"({"column":"parent","test":"=","value":1})"),
                table.bulk("delete", "", R"({"column":"parent","test":"=","value":9})"),
                table.bulk("delete", "", R"({"column":"id","test":"=","value":9})"),
                table.bulk("delete", "", R"({"column":"code","test":"~","value":"aB"})"),
                table.bulk("delete", "", R"({"column":"code","test":"~","value":"é"})")});
  EXPECT_EQ(db("SELECT concat(id, parent, code) FROM t"), Lines{"1É"});
  EXPECT_EQ(db("SELECT pg_get_indexdef(oid, 1, true) FROM pg_class WHERE relname LIKE 'sluice_index_%' ORDER BY oid"),
            (Lines{"parent", R"(lower(code COLLATE "C"))"}));
}

TEST(PostgresSink, MirrorsLongNamesAndNulCharacters) {
  const Client db = fresh_database("SELECT 1");
  Writer writer(R"("mode": "cdc", "create_tables": true, "replace_nul": true)");
  const std::string column = std::string(62, 'c') + "é";
  MirroredTable table{
      .name = std::string(64, 't'), .columns = fmt::format(R"("id":[23,-1,1],"{}":[25,-1,0],"j":[3802,-1,0])", column), .ids = "1,2,3"};
  writer.write({table.insert(1, fmt::format(R"("{}":"a\u0000\\u0000","j":"[\"\\u0000\",\"\\\\u0000\"]")", column))});
  EXPECT_EQ(db(fmt::format("SELECT {} || j FROM {}", column, table.name)), Lines{R"(a␀\u0000["␀", "\\u0000"])"});
  writer.write({table.bulk("delete", "", fmt::format(R"({{"column":"{}","test":"=","value":"a\u0000\\u0000"}})", column))});
  EXPECT_EQ(db("SELECT count(*) FROM " + table.name), Lines{"0"});
}

}  // namespace
}  // namespace sluice::postgres

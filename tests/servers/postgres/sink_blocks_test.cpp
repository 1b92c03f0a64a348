// SPDX-License-Identifier: Apache-2.0
// Row blocks must leave a table as their records would. SLUICE_TEST_SEED repeats a run.
#include <iostream>
#include <random>

#include <sluice/blocks/builder.hpp>
#include <sluice/blocks/expander.hpp>

#include "database.hpp"
#include "postgres_sink.hpp"
#include "tests/support/typed_cells.hpp"

namespace sluice::postgres {
namespace {

using blocks::CellKind, blocks::Piece;
using NumberedCells = std::vector<std::pair<int, std::string>>;

// The columns are id and v. A text that begins with = is a bare cell, and = alone is null.
std::string block_of(blocks::Template shape, const NumberedCells& rows) {
  shape.columns = {"id", "v"};
  blocks::Builder builder;
  builder.reset(std::move(shape));
  for (const auto& [id, text] : rows) {
    const bool is_bare = text.starts_with('=');
    builder.add(0, CellKind::kBare, std::to_string(id));
    builder.add(1, text == "=" ? CellKind::kNull : is_bare ? CellKind::kBare : CellKind::kQuoted, text.substr(is_bare ? 1 : 0));
    builder.end_row();
  }
  std::string bytes;
  builder.finish(bytes);
  return bytes;
}

struct BlockSink {
  explicit BlockSink(std::string_view members, const std::string& topic = "topic") {
    part.topic = topic;
    EXPECT_EQ(problem(sink->open(settings(members))), "");
    next = sink->assign({part}).resume_next.at(0);
  }
  void write(testing::TestRecord record) {
    record.offset = next++;
    const auto report = sink->write(part, {record});
    EXPECT_EQ(problem(report.failure), "");
    // The daemon would skip the offset. Reusing it keeps the driver's position in step.
    if (!report.failed.empty()) --next;
  }
  void write_records(const std::string& bytes, std::uint32_t first) {
    const auto block = blocks::Block::parse(bytes).value();
    blocks::Expander rows(block, first);
    for (std::uint32_t row = first; row < block.rows(); ++row) {
      rows.next();
      testing::TestRecord record{.payload = std::string(rows.payload())};
      if (rows.key()) record.key = *rows.key();
      for (const auto& header : block.shape().headers) record.headers.emplace_back(header.name, header.value.at(0).text);
      write(record);
    }
  }
  // Returns false if some rows went as records.
  bool write_block(const std::string& bytes, std::uint32_t first = 0) {
    const auto report = sink->write_blocks(part, {bytes}, first);
    EXPECT_EQ(problem(report.failure), "");
    first += static_cast<std::uint32_t>(report.accepted_next - std::exchange(next, report.accepted_next));
    write_records(bytes, first);
    return first == blocks::row_count(bytes);
  }

  testing::TestPartition part;
  testing::SinkOf<PostgresSink> sink;
  std::uint64_t next = 0;
};

struct BlockColumn {
  std::string described;
  std::string owners_type;
  Lines texts;  // the first is valid
};

std::vector<BlockColumn> block_columns() {
  return {{"boolean", "boolean", {"=true", "false", "t", "=1"}},
          {"int16", "smallint", {"=12", "=-32768", "=32768", "007", "=1.0"}},
          {"int64", "bigint", {"=-5", "=9223372036854775807", "=-0", "=1e3", R"(=1,"w":2)"}},
          {"float", "real", {"=1.5", "=16777217", "=0.1", "NaN"}},
          {"double", "float8", {"=0.25", "=9007199254740993", "=1e-320", "=0.30000000000000004"}},
          {"decimal(6,2)", "numeric(6,2)", {"=19.90", "=9999.995", "=10000", "=1e-3", "-0.00"}},
          {"decimal", "numeric", {"=19.90", "=1e3", "Infinity", " 1"}},
          {"date", "date", {"2024-02-29", "2023-02-29", "2024-01-02 03:04:05", "0000-00-00", "infinity"}},
          {"time", "time(2)", {"12:34:56.78", "24:00:00", "12:34.5", "01:02:03.4567891"}},
          {"timestamp(3)", "timestamp(3)", {"2024-01-02T03:04:05.678", "2024-01-02 03:04:05+02", "2024-01-02 03:04:05.6789"}},
          {"timestamptz", "timestamptz", {"1969-12-31 23:59:59.123456-09:30", "2024-01-02T03:04:60Z", "2024-01-02"}},
          {"uuid", "uuid", {"A0EEBC99-9c0b-4ef8-bb6d-6bb9bd380a11", "a0eebc999c0b4ef8bb6d6bb9bd380a11"}},
          {"binary", "bytea", {"\\x00ff", "AP8="}},
          {"json", "jsonb", {R"(={"a": [1.0]})", "12", "=12", R"(="\u0000")"}},
          {"list<int32>", "int[]", {"=[1,null]", "{1,2}", "{{1},{2}}"}},
          {"string", "interval", {"1 day", "a\t\\N\n", std::string("a\0b", 3), "\xFF", "=word", "=null", ""}}};
}

std::string with_random_edit(std::string text, std::mt19937_64& random) {
  constexpr std::string_view kEdits = "00123459-+.:eTZ \\\"";
  const std::array draws{random(), random(), random(), random()};
  return text.replace(draws[0] % (text.size() + 1), draws[1] % 2, draws[2] % 3, kEdits[draws[3] % kEdits.size()]);
}

std::mt19937_64 sink_blocks_random() {
  const char* const given = std::getenv("SLUICE_TEST_SEED");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  const std::uint64_t seed = given == nullptr ? std::random_device()() : std::stoull(given);
  std::cout << "SLUICE_TEST_SEED=" << seed << '\n';
  return std::mt19937_64(seed);
}

// The outer rows are null, so the COPY starts in binary and the last offset is never rejected. An infinite date changes the COPY to text.
std::string typed_block(blocks::Template shape, int id, blocks::Encoding encoding, std::string_view value) {
  shape.columns = {"id", "v", "w"};
  blocks::Builder builder;
  builder.reset(std::move(shape));
  for (int row = 0; row < 4; ++row, builder.end_row()) {
    builder.add(0, CellKind::kBare, std::to_string(id + row));
    row % 3 == 0 ? builder.add(1, CellKind::kNull) : builder.add_typed(1, encoding, value);
    builder.add(2, CellKind::kQuoted, row == 2 ? "infinity" : "2024-01-01");
  }
  std::string bytes;
  builder.finish(bytes);
  return bytes;
}

TEST(SinkBlocks, TypedCellsLeaveTheSameTableAsRecords) {
  std::mt19937_64 random = sink_blocks_random();
  // For each encoding: its description, its own type and a similar one.
  const std::vector<Lines> types{{"boolean", "boolean", "text"},
                                 {"int16", "int2", "int8"},
                                 {"int32", "int4", "float4"},
                                 {"int64", "int8", "float8"},
                                 {"float", "float4", "float8"},
                                 {"double", "float8", "numeric(9,2)"},
                                 {"decimal", "numeric", "numeric(9,1)"},
                                 {"date", "date", "timestamp"},
                                 {"time", "time", "time(3)"},
                                 {"timestamp", "timestamp", "date"},
                                 {"timestamptz", "timestamptz", "timestamptz(3)"},
                                 {"uuid", "uuid", "jsonb"},
                                 {"binary", "bytea", "text"}};
  for (unsigned i = 0; i < blocks::kTypedEncodings; ++i) {
    const auto encoding = static_cast<blocks::Encoding>(i + 1);
    const blocks::Template shape{
        .payload = {Piece::row(3)},
        .headers = {{"sluice.schema", {Piece::literal(fmt::format("struct<id:int32,v:{},w:date>", types[i][0]))}}}};
    for (const std::string& type : {types[i][1], types[i][2]}) {
      SCOPED_TRACE(fmt::format("{} into {}", types[i][0], type));
      const Client db = fresh_database(fmt::format("CREATE TABLE a (id int, v {}, w date); CREATE TABLE b (LIKE a)", type));
      BlockSink with_blocks(R"("create_tables": true)", "a");
      BlockSink with_records(R"("create_tables": true)", "b");
      const std::string zero(blocks::fixed_size(encoding) > 0 ? blocks::fixed_size(encoding) : 8, '\0');
      for (int id = 0; id < 24; id += 4) {
        const std::string block = typed_block(shape, id, encoding, id == 0 ? zero : blocks::random_typed_cell(encoding, random));
        EXPECT_TRUE(with_blocks.write_block(block) || id > 0 || type != types[i][1]);
        with_records.write_records(block, 0);
      }
      EXPECT_EQ(db("SELECT a::text FROM a ORDER BY id"), db("SELECT b::text FROM b ORDER BY id"));
    }
  }
}

TEST(SinkBlocks, LeaveTheSameTableAsRecords) {
  std::mt19937_64 random = sink_blocks_random();
  for (const BlockColumn& column : block_columns()) {
    for (const bool is_owners : {false, true}) {
      const Client db =
          fresh_database(is_owners ? fmt::format("CREATE TABLE a (id int, v {}); CREATE TABLE b (LIKE a)", column.owners_type) : "");
      const std::uint64_t choice = random();
      const auto members =
          fmt::format(R"("create_tables": true, "native_types": {}, "replace_nul": {})", (choice & 3) != 0, (choice & 4) != 0);
      const bool is_described = (choice & 56) != 0;
      SCOPED_TRACE(fmt::format("{}, owner's: {}, described: {}, {}", column.described, is_owners, is_described, members));
      blocks::Template shape{.payload = {Piece::row(2)}};
      if (is_described) shape.headers = {{"sluice.schema", {Piece::literal(fmt::format("struct<id:int32,v:{}>", column.described))}}};
      BlockSink with_blocks(members, "a");
      BlockSink with_records(members, "b");
      for (std::size_t round = 0; round < column.texts.size() + 6; ++round) {
        std::string text = column.texts[round % column.texts.size()];
        if (round >= column.texts.size()) text = with_random_edit(text, random);
        const int id = static_cast<int>(round) * 4;
        const std::string block = block_of(shape, {{id, column.texts[0]}, {id + 1, text}, {id + 2, column.texts[0]}, {id + 3, "="}});
        const std::uint32_t first = round % 8 == 7 ? 1 : 0;
        EXPECT_TRUE(with_blocks.write_block(block, first) || round > 0 || !is_described);
        with_records.write_records(block, first);
      }
      EXPECT_EQ(db("SELECT row_to_json(a) FROM a ORDER BY id"), db("SELECT row_to_json(b) FROM b ORDER BY id"));
      EXPECT_EQ(with_blocks.sink.host().conditions().size(), with_records.sink.host().conditions().size());
    }
  }
}

TEST(SinkBlocks, RejectAValueThatARealOrIntervalWouldRound) {
  // The target's type, the OID of the source's, a value that fits and one that does not.
  for (const Lines& column : {Lines{"real", "701", "=0.5", "=0.123456789"}, Lines{"interval(1)", "1186", "00:00:00.5", "00:00:00.25"}}) {
    SCOPED_TRACE(column[0]);
    const Client db = fresh_database(fmt::format("CREATE TABLE a (id int, v {})", column[0]));
    const std::string columns = fmt::format(R"({{"id":[23,-1,0],"v":[{},-1,0]}})", column[1]);
    const blocks::Template shape{.payload = {Piece::row(2)}, .headers = {{"postgres.columns", {Piece::literal(columns)}}}};
    BlockSink sink(R"("create_tables": true)", "a");
    EXPECT_TRUE(sink.write_block(block_of(shape, {{1, column[2]}, {2, column[2]}})));
    EXPECT_FALSE(sink.write_block(block_of(shape, {{3, column[2]}, {4, column[3]}, {5, column[2]}})));
    EXPECT_EQ(db("SELECT id FROM a ORDER BY id"), (Lines{"1", "2", "3", "5"}));
  }
}

// A mirror that is loading table t.
class FirstCopy : public ::testing::Test {
 protected:
  void begin() {
    ++version_;
    event("t", "null", "begin 0 0");
  }
  void event(std::string_view op, std::string_view after, const std::string& marker = "") {
    testing::TestRecord record{.payload = fmt::format(R"({{"after":{}{}{}}},"op":"{}"}})", after, kSource, ++index_, op),
                               .headers = headers()};
    if (marker.empty()) record.key = R"({"id":1})";
    if (!marker.empty()) record.headers.emplace_back(cdc::kMarkerHeader, marker);
    mirror_->write(record);
  }
  void mark(std::string_view kind) {
    testing::TestRecord record{.headers = headers()};
    record.headers.emplace_back(cdc::kMarkerHeader, fmt::format("{} 9 {}", kind, ++index_));
    mirror_->write(record);
  }
  std::string block(const NumberedCells& rows) {
    blocks::Template shape{.key = blocks::Pattern{Piece::row(1)},
                           .payload = {Piece::literal(R"({"before":null,"after":)"), Piece::row(2), Piece::literal(kSource),
                                       Piece::counter(index_ + 2, 2), Piece::literal(R"(},"op":"r"})")}};
    for (const auto& [name, value] : headers()) shape.headers.push_back({name, {Piece::literal(value)}});
    index_ += 2 * rows.size();
    return block_of(shape, rows);
  }
  void load(const NumberedCells& rows) { EXPECT_TRUE(mirror_->write_block(block(rows))); }
  void restart() { mirror_.emplace(kMembers); }
  [[nodiscard]] Lines key() const { return db_("SELECT oid FROM pg_constraint WHERE conrelid = 't'::regclass AND contype = 'p'"); }
  [[nodiscard]] Lines rows() const { return db_("SELECT t::text FROM t ORDER BY 1"); }
  [[nodiscard]] std::string conditions() {
    std::string all;
    for (const auto& condition : mirror_->sink.host().conditions()) all += condition.code + ": " + condition.text;
    return all;
  }
  [[nodiscard]] const Client& db() const { return db_; }
  [[nodiscard]] BlockSink& mirror() { return *mirror_; }

 private:
  static constexpr std::string_view kMembers = R"("mode": "cdc", "create_tables": true)";
  static constexpr std::string_view kSource = R"(,"source":{"schema":"public","table":"t","commit_lsn":9,"index":)";

  [[nodiscard]] std::vector<std::pair<std::string, std::string>> headers() const {
    const cdc::TableInfo info{.connector = "source",
                              .origin = "1/shop",
                              .id = "7",
                              .schema = "public",
                              .name = "t",
                              .version = version_,
                              .phase = cdc::Phase::kSnapshot,
                              .has_column_ids = true,
                              .column_ids = {1, 2},
                              .marks_ends = true};
    return {{"postgres.columns", R"({"id":[23,-1,1],"v":[25,-1,0]})"}, {"postgres.generation", "a"}, {"sluice.table", info.encode()}};
  }

  Client db_ = fresh_database("");
  std::optional<BlockSink> mirror_{kMembers};
  std::uint64_t index_ = 0;
  std::int64_t version_ = 0;
};

TEST_F(FirstCopy, BuildsTheKeyAtTheEndAlsoAfterARestart) {
  begin();
  const std::string first = block({{1, "a"}, {2, "b"}});
  EXPECT_TRUE(mirror().write_block(first));
  restart();
  mirror().write_block(first);
  mirror().write_records(block({{3, "c"}}), 0);
  EXPECT_EQ(key(), Lines{});
  EXPECT_EQ(rows(), (Lines{"(1,a)", "(2,b)", "(3,c)"}));
  mark("end");
  EXPECT_NE(key(), Lines{});
  EXPECT_EQ(conditions(), "");
}

TEST_F(FirstCopy, AnUnfinishedSnapshotShowsThatTheKeyIsMissing) {
  const auto status = [this] {
    std::string all;
    for (const auto& table : mirror().sink.host().tables()) all += table.state + ": " + table.text;
    return all;
  };
  begin();
  EXPECT_EQ(status(), "snapshot: ");
  load({{1, "a"}, {2, "b"}});
  EXPECT_THAT(status(), ::testing::ContainsRegex("snapshot: .*no primary key"));
  restart();
  EXPECT_THAT(status(), ::testing::ContainsRegex("snapshot: .*no primary key"));
  EXPECT_EQ(conditions(), "");
  mark("end");
  EXPECT_EQ(status(), "streaming: ");
}

TEST_F(FirstCopy, BuildsTheKeyBeforeAChangeAndDropsRowsThatTheSourceReadTwice) {
  begin();
  load({{1, "a"}, {2, "b"}});
  load({{1, "a"}, {2, "b"}});
  event("u", R"({"id":1,"v":"new"})");
  load({{3, "c"}, {4, "="}});
  EXPECT_NE(key(), Lines{});
  EXPECT_EQ(rows(), (Lines{"(1,new)", "(2,b)", "(3,c)", "(4,)"}));
}

TEST_F(FirstCopy, ADuplicateKeyHoldsTheTableUntilANewSnapshot) {
  begin();
  load({{1, "a"}, {1, "b"}});
  mark("end");
  EXPECT_THAT(conditions(), ::testing::ContainsRegex(R"(mirror.held.*primary key.*\(id\)=\(1\) is duplicated)"));
  begin();
  load({{1, "c"}, {2, "d"}});
  mark("end");
  EXPECT_EQ(rows(), (Lines{"(1,c)", "(2,d)"}));
  EXPECT_NE(key(), Lines{});
  EXPECT_EQ(conditions(), "");
}

TEST_F(FirstCopy, ATableThatIsGoneGetsItsKeyUnderTheOwnersColumnName) {
  begin();
  load({{1, "a"}, {2, "b"}});
  db()("ALTER TABLE t RENAME id TO number");
  mark("gone");
  EXPECT_NE(key(), Lines{});
}

TEST_F(FirstCopy, KeepsAKeyThatTheOwnerHasMadeOrUses) {
  for (const char* const sql :
       {"DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, v text)", "ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id)",
        "CREATE VIEW grouped AS SELECT * FROM t GROUP BY id", "CREATE PUBLICATION p FOR TABLE t"}) {
    begin();
    db()(sql);
    const Lines before = key();
    load({{1, "a"}, {2, "b"}});
    EXPECT_EQ(key(), before) << sql;
    begin();
    load({{1, "a"}, {2, "b"}});
    EXPECT_EQ(key(), before) << sql;
    db()("DROP TABLE t CASCADE");
  }
}

}  // namespace
}  // namespace sluice::postgres

// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/table.hpp>

#include "connectors/lib/readers/csv_table.hpp"
#include "source_fixture.hpp"

namespace sluice::file_source {
namespace {

// Surveys and reads a file from memory.
struct TypedCsv final : readers::Consumer {
  explicit TypedCsv(std::string_view content, std::size_t chunk_bytes = 3) {
    const readers::Options options{.format = readers::FileFormat::kCsv, .csv = {.infer_types = true}};
    readers::CsvColumns columns(options.csv, {}, "");
    readers::CsvTable table(options, "data", {}, columns);
    const auto read = [&](std::uint64_t offset, std::uint64_t /*limit*/) { return content.substr(offset, chunk_bytes); };
    table.begin_survey({.name = "data", .size = content.size(), .read = read}, /*may_continue=*/false, /*is_partly_read=*/false);
    while (table.needs_survey()) table.continue_survey();
    readers::Reader reader(options, "data", {}, &table);
    try {
      reader.feed(content);
      (void)reader.flush({.end = true}, *this);
    } catch (const readers::ReadError& e) {
      error = e.what();
    }
  }
  bool consume(const readers::Record& record) override {
    if (rows.empty()) first = parse_table_schema(record.table_schema);
    rows.emplace_back(record.text);
    return true;
  }

  TableSchema first;
  Lines rows;
  std::string error;
};

// The type that the first record has for a column with these cells.
std::string inferred_for(const Lines& cells) {
  std::string content = "id,value\n";
  for (const std::string& cell : cells) content += "1," + cell + "\n";
  return format_type(TypedCsv(content).first.columns.at(1).type);
}

TEST(CsvTypes, TheLastCellDecidesTheFirstRecordsType) {
  EXPECT_EQ(inferred_for({"0", "-5", "", "9223372036854775807"}), "int64");
  EXPECT_EQ(inferred_for({"1", "9223372036854775808"}), "decimal(38,0)");
  EXPECT_EQ(inferred_for({"10", "19.990", "-0.5"}), "decimal(38,3)");
  EXPECT_EQ(inferred_for({"true", "FALSE", "True"}), "boolean");
  EXPECT_EQ(inferred_for({"2024-02-29", "\"\""}), "date");
  EXPECT_EQ(inferred_for({"2024-01-01 23:59:59", "2024-01-01T00:00:00.123456"}), "timestamp");
  EXPECT_EQ(inferred_for({"2024-01-01T10:00:00Z", "2024-01-01 10:00:00+01", "2024-01-01T10:00:00.5-05:30"}), "timestamptz");
  EXPECT_EQ(inferred_for({"", ""}), "auto");
}

TEST(CsvTypes, ACellThatATypeWouldChangeMakesItsColumnText) {
  for (const char* cell : {"007", "+1", "1e5", "-0", "-0.0", ".5", "5.", "-", " 1", "1.2.3", "\"1,5\"", "n/a", "NaN", "true"})
    EXPECT_EQ(inferred_for({"1", cell}), "string") << cell;
  for (const char* cell : {"2023-02-29", "0000-01-01", "01/02/2024", "2024-01-01 24:00:00", "2024-01-01 10:00", "2024-01-01T10:00:00+99",
                           "2024-01-01T10:00:00+1", "2024-01-01T10:00:00.1234567", "2016-12-31T23:59:60Z", "yes"})
    EXPECT_EQ(inferred_for({cell}), "string") << cell;
  EXPECT_EQ(inferred_for({std::string(37, '9'), "0.25"}), "string");
  EXPECT_EQ(inferred_for({"2024-01-01", "2024-01-01 10:00:00"}), "string");
  EXPECT_EQ(inferred_for({"2024-01-01 10:00:00", "2024-01-01 10:00:00Z"}), "string");
  EXPECT_EQ(inferred_for({"1", "", "\"\""}), "string");
}

TEST(CsvTypes, ValuesKeepTheirSpelling) {
  EXPECT_EQ(TypedCsv("n,late,text,flag\n1.50,TRUE,,TRUE\n\"2\",n/a,\"\",\"\"").rows,
            (Lines{R"({"n":1.50,"late":"TRUE","text":null,"flag":true})", R"({"n":2,"late":"n/a","text":"","flag":null})"}));
}

TEST(CsvTypes, DuplicateNamesAreNumbered) {
  EXPECT_EQ(TypedCsv("a,A,a_2,,a\n1,2,3,4,5\n").rows, Lines{R"({"a":1,"A_3":2,"a_2":3,"column_4":4,"a_4":5})"});
}

TEST(CsvTypes, ASingleColumnNeedsNoSetting) {
  std::string content = "n\n";
  for (const std::size_t rows : {1U, 50U}) {
    while (content.size() < 2 * (rows + 1)) content += "7\n";
    for (const std::size_t chunk_bytes : {1U, 4096U}) EXPECT_EQ(TypedCsv(content, chunk_bytes).rows, Lines(rows, R"({"n":7})"));
  }
  EXPECT_NE(TypedCsv("1\n2\n").error.find("may not be the header"), std::string::npos);
}

TEST(CsvTypes, RowsThatMayBeDataAreKept) {
  EXPECT_EQ(TypedCsv("v\n1\n\n2\n").rows, (Lines{R"({"v":1})", R"({"v":null})", R"({"v":2})"}));
  EXPECT_EQ(TypedCsv("en,de\nyes,ja\nen,de\n").rows, (Lines{R"({"en":"yes","de":"ja"})", R"({"en":"en","de":"de"})"}));
  EXPECT_EQ(TypedCsv("n,de\nn,de\n1,ja\nn,de\n").rows, Lines{R"({"n":1,"de":"ja"})"});
}

TEST(CsvTypes, TheRowsBeforeABadRowAreTypedAndTheErrorHasItsLine) {
  const TypedCsv file("a,b\n1,\"x\ny\"\n2\n");
  EXPECT_EQ(file.rows, Lines{R"({"a":1,"b":"x\ny"})"});
  EXPECT_NE(file.error.find("(line 4) has 1 fields"), std::string::npos) << file.error;
}

using FileSourceCsvTypes = FileSourceTest;

TEST_F(FileSourceCsvTypes, AppendedRowsWidenTheTypes) {
  folder_.write("t.csv", "a,b\n1,2\n");
  start_on("t.csv", R"(, "format": "auto", "csv": {"infer_types": true})");
  EXPECT_EQ(drain(), Lines{R"({"a":1,"b":2})"});
  folder_.append("t.csv", "007,2.5\n3,4\n");
  EXPECT_EQ(drain(), (Lines{R"({"a":"007","b":2.5})", R"({"a":"3","b":4})"}));
}

TEST_F(FileSourceCsvTypes, AllFilesDecideAColumnsTypeAlsoAfterARestart) {
  folder_.write("a.csv", "flag,at,n\nTRUE,2024-01-01T10:00:00+01:00,1\n");
  folder_.write("b.csv", "n,AT,flag\n2.5,soon,maybe\n");
  start_on("*.csv", R"(, "format": "auto", "csv": {"infer_types": true})");
  Lines rows = drain();
  std::ranges::sort(rows);
  EXPECT_EQ(rows, (Lines{R"({"flag":"TRUE","at":"2024-01-01T10:00:00+01:00","n":1})", R"({"n":2.5,"AT":"soon","flag":"maybe"})"}));
  folder_.write("c.csv", "flag,n\nFALSE,3\n");
  restart();
  EXPECT_EQ(drain(), Lines{R"({"flag":"FALSE","n":3})"});
  EXPECT_TRUE(host().conditions().empty());
}

TEST_F(FileSourceCsvTypes, ALateFileThatChangesTheSpellingOfDeliveredValuesWarns) {
  folder_.write("a.csv", "flag,n\nTRUE,1\n");
  start_on("*.csv", R"(, "format": "auto", "csv": {"infer_types": true})");
  EXPECT_EQ(drain(), Lines{R"({"flag":true,"n":1})"});
  folder_.write("b.csv", "flag,n\nmaybe,19.99\nno,n/a\n");
  restart();
  EXPECT_EQ(drain(), (Lines{R"({"flag":"maybe","n":"19.99"})", R"({"flag":"no","n":"n/a"})"}));
  const std::vector<Condition> conditions = host().conditions();
  ASSERT_EQ(conditions.size(), 1U);
  EXPECT_EQ(conditions.front().code + " " + conditions.front().subject, "file.column_retyped flag");
}

TEST_F(FileSourceCsvTypes, AHalfWrittenRowDecidesNoType) {
  folder_.write("t.csv", "flag,n\ntrue,1\nfalse,-");
  start_on("t.csv", R"(, "format": "auto", "csv": {"infer_types": true})");
  EXPECT_EQ(drain(), Lines{R"({"flag":true,"n":1})"});
  folder_.append("t.csv", "2\n");
  EXPECT_EQ(drain(), Lines{R"({"flag":false,"n":-2})"});
}

std::string type_after(readers::CsvColumns& columns, const readers::CsvCell& cell) {
  readers::CsvColumns::View view = columns.view({"a"});
  (void)columns.add_row(view, {&cell, 1});
  return format_type(view.columns.front()->type);
}

TEST(CsvTypes, TheStoredFormIsThatOfReleasedStates) {
  readers::CsvColumns columns({.infer_types = true}, {}, "");
  (void)type_after(columns, {.text = "-123.45"});
  (void)type_after(columns, {.is_null = true});
  EXPECT_EQ(columns.stored(), std::vector{readers::csv_column_key("A") | 1U << 16U | 3U << 10U | 2U << 5U | 8U | 3U});
  EXPECT_EQ(columns.stored_plan(), "");
}

TEST(CsvTypes, AStoredColumnWidensLikeTheOriginal) {
  const Lines cells = {"",
                       "7",
                       "-0.125",
                       std::string(36, '9'),
                       "0." + std::string(30, '1'),
                       "TRUE",
                       "2024-01-01",
                       "2024-01-01 10:00:00",
                       "2024-01-01 10:00:00Z",
                       "x"};
  for (const std::string& first : cells) {
    for (const std::string& second : cells) {
      for (const bool survey : {false, true}) {
        const readers::CsvOptions options{.infer_types = true, .survey = survey};
        readers::CsvColumns columns(options, {}, "");
        (void)type_after(columns, {.text = first, .is_null = first.empty()});
        readers::CsvColumns stored(options, columns.stored(), columns.stored_plan());
        EXPECT_EQ(type_after(stored, {.text = second}), type_after(columns, {.text = second})) << first << " and " << second;
      }
    }
  }
}

TEST_F(FileSourceCsvTypes, OtherFormatsAreUnchanged) {
  folder_.write("t.log", "a,b\n1,2\n");
  start_on("t.log", R"(, "format": "auto", "csv": {"infer_types": true})");
  EXPECT_EQ(drain(), (Lines{"a,b", "1,2"}));
}

}  // namespace
}  // namespace sluice::file_source

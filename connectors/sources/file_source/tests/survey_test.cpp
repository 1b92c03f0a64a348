// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <fstream>

#include "source_fixture.hpp"
#include "survey_all.hpp"

namespace sluice::file_source {
namespace {

using ::testing::HasSubstr;

// The records, without braces and double quotes, or the problem.
std::string loaded(const Surveying& input) {
  std::string plan = input.survey();
  JsonDocument document;
  const JsonValue result = document.parse(plan);
  if (!result["columns"].exists()) return plan;
  const Reading whole = input.read(plan, /*in_parts=*/false);
  EXPECT_EQ(whole.error, "");
  EXPECT_EQ(result["rows"].as_int64(), std::ssize(whole.records));
  EXPECT_EQ(input.read(plan, /*in_parts=*/true).records, whole.records);
  std::string text = fmt::to_string(fmt::join(whole.records, " "));
  std::erase_if(text, [](char c) { return c == '"' || c == '{' || c == '}'; });
  return text;
}

// Sets a member of the first column, as the command does.
std::string with_plan_member(std::string plan, std::string_view member, std::string_view json) {
  const std::size_t start = plan.find(fmt::format("\"{}\":", member)) + member.size() + 3;
  return plan.replace(start, plan.find('"', start + 1) + 1 - start, json);
}

Surveying column_of(const Lines& cells, char delimiter = '|') {
  Surveying input{.content = fmt::format("v{}k\n", delimiter), .csv = {.quoting = readers::Quoting::kNone, .infer_types = true}};
  for (const std::string& cell : cells) input.content += fmt::format("{}{}1\n", cell, delimiter);
  return input;
}

// The type of the first column and its values.
std::string typed_as(const Surveying& input, std::string_view type = "") {
  const std::string plan = type.empty() ? input.survey() : with_plan_member(input.survey(), "type", readers::json_quoted(type));
  JsonDocument document;
  std::string text((*document.parse(plan)["columns"].begin())["type"].text());
  const Reading reading = input.read(plan, /*in_parts=*/false);
  for (const std::string& record : reading.records) document.parse(record)["v"].append_json(text += ' ');
  return text + reading.error;
}

TEST(Survey, FindsTheHeader) {
  for (const char* title :
       {"", "Report\n", "Report,\n,\n", "Sales, March\n", "Report, by x, y\n\n", "# a, b\n# c\n", "2026\n\n", "sep=,\n"})
    EXPECT_EQ(loaded({std::string(title) + "id,v\n1,a\n2,b\n"}), "id:1,v:a id:2,v:b") << title;
  EXPECT_EQ(loaded({"Exported:,2026-03-01,\na,b,c\n1,2,x\n"}), "a:1,b:2,c:x");
  EXPECT_EQ(loaded({"land,2020,2021\nChile,1.5,2\n"}), "land:Chile,2020:1.5,2021:2");
  EXPECT_EQ(loaded({"1,ann\n2,bob\n"}), "column_1:1,column_2:ann column_1:2,column_2:bob");
  EXPECT_EQ(loaded({.content = "1,ann\n2,bob\n", .arguments = R"({"expected":["id","v"]})"}), "id:1,v:ann id:2,v:bob");
  EXPECT_EQ(loaded({",v\n0,a\n"}), "column_1:0,v:a");
  EXPECT_EQ(loaded({"id,ID,,\n1,2,,\n3,4,x,\n"}), "id:1,ID_2:2,column_3:null id:3,ID_2:4,column_3:x");
  EXPECT_EQ(loaded({"full name\nAnn Lee\n\nBob Ray\n"}), "full name:Ann Lee full name:null full name:Bob Ray");
  EXPECT_EQ(loaded({"id,v\n1,a\nid,v\n2,b"}), "id:1,v:a id:2,v:b");
  EXPECT_EQ(loaded({"a,b\nx,y\na,b\n"}), "a:x,b:y a:a,b:b");
}

TEST(Survey, SettingsOverrideTheHeader) {
  const readers::CsvOptions csv{.header_line = 2, .columns = {"a", "b"}, .infer_types = true};
  EXPECT_EQ(loaded({.content = "\"open\ntitle\nx,y\ntitle\n", .csv = csv}), "a:x,b:y");
}

TEST(Survey, FindsTheDialectUnderAnyName) {
  for (const char* name : {"t.csv", "t.txt", "stdin"}) {
    for (const char delimiter : std::string_view(",;\t|^:"))
      EXPECT_EQ(loaded({fmt::format("id{0}v\r\n1{0}a\r\n", delimiter), name}), "id:1,v:a") << name << delimiter;
  }
  EXPECT_EQ(loaded({"id\tweight, kg\n1\t5\n"}), "id:1,weight, kg:5");
  EXPECT_EQ(loaded({"id, v\n1, \"a, b\"\n"}), "id:1,v:a, b");
  EXPECT_EQ(loaded({"id,v\n1,'a, b'\n2,c\n"}), "id:1,v:a, b id:2,v:c");
  EXPECT_EQ(loaded({"id,v\n1,a\\,b\n"}), "id:1,v:a,b");
  EXPECT_EQ(loaded({R"([{"id":1},{"id":2}])", "stdin"}), "id:1 id:2");
  EXPECT_THAT(loaded({"Hello, world\nGoodbye, then\n", "t.txt"}), HasSubstr(R"({"rows":2,)"));
}

TEST(Survey, ARowBeyondTheSampleDecidesTheQuotingAndTheEncoding) {
  std::string rows = "v,k\n";
  for (int i = 0; i < 1000; ++i) rows += "x,1\n";
  EXPECT_THAT(typed_as({rows + R"("a \"big\" C:\temp",1)"}), ::testing::EndsWith(R"( "a \"big\" C:\\temp")"));
  EXPECT_THAT(typed_as({rows + R"("C:\",1)"}), ::testing::EndsWith(R"( "C:\\")"));
  EXPECT_THAT(typed_as({rows + "caf\xE9 \x80,1\n"}), ::testing::EndsWith(" \"café €\""));
  // Czech, Russian, Mac Roman, and a mixture with UTF-8.
  for (const char* cell : {"\xE8ist\xE1", "\xEC\xE8\xF0", "Mar\x92n", "caf\xE9,1\ncafé", "caf\xE9,1\n\uFEFFx"})
    EXPECT_THAT(loaded({rows + cell + ",1\n"}), HasSubstr("line 1002: the row is not valid UTF-8"));
}

TEST(Survey, StopsAtATieWithItsCure) {
  EXPECT_THAT(loaded({"a,b;c\nd,e;f\n"}), HasSubstr("csv.delimiter=;"));
  EXPECT_THAT(loaded({"1,2,3\n4,5,6\n"}), HasSubstr("csv.columns="));
  EXPECT_THAT(loaded({"name\nann\nSmith;John\ncat;dog\n"}), HasSubstr("csv.header_line=1"));
  EXPECT_THAT(loaded({"left,,right,\nx,y,x,y\n1,2,3,4\n"}), HasSubstr("right y"));
  EXPECT_THAT(loaded({"a,b\nr1,1,2\nr2,3,4\n"}), HasSubstr("omits the first column"));
  EXPECT_THAT(loaded({"id,v,note\n1,a,\n2,,b,\n3,c,\n"}), HasSubstr("line 3: the row has 4 fields"));
  EXPECT_THAT(loaded({"id,v\n1,\"a 5\" nail\"\n"}), HasSubstr("csv.quoting=double"));
}

TEST(Survey, DropsNoRowOnAGuess) {
  EXPECT_EQ(loaded({"1e+00,0e+00\n2e+00,5e+00\n"}), "column_1:1,column_2:0 column_1:2,column_2:5");
  for (const char* content :
       {"email,\na@x,\nb@x,\nc@x,bounced\nd@x,\n", "email,\na@x,\nb@x,bounced\nc@x,5\nd@x,\n", "Rent,1800\nFood,420\nCar,95\n",
        "Rent,1800,1900\nFood,420,400\n", "Ann,34,pending\nBob,28,5\nCy,40,7\n", "Ann,$5\nBob,$7\n", "North,12%,30%\nSouth,9%,41%\n"})
    EXPECT_THAT(loaded({content}), HasSubstr("csv.header_line=1")) << content;
  EXPECT_EQ(loaded({.content = "email,\na,\nb,x\n", .csv = {.header_line = 1, .infer_types = true}}),
            "email:a,column_2:null email:b,column_2:x");
}

TEST(Survey, KeepsUnusualNames) {
  EXPECT_EQ(loaded({"Region,25%,50%\nNorth,12%,30%\n"}), "Region:North,25%:12%,50%:30%");
  EXPECT_EQ(loaded({"q,True,False\na,3,4\n"}), "q:a,True:3,False:4");
  for (const char* name : {"#", "#id", "# id"})
    EXPECT_EQ(loaded({fmt::format("{},n,s\nA1,Ann,absent\nA2,Bob,5\n", name)}),
              fmt::format("{0}:A1,n:Ann,s:absent {0}:A2,n:Bob,s:5", name));
}

TEST(Survey, DoesNotSplitTheValuesOfOneColumn) {
  EXPECT_EQ(loaded({"Date of birth\n25 Mar 1990\n3 Apr 1985\n"}), "Date of birth:1990-03-25 Date of birth:1985-04-03");
  EXPECT_EQ(loaded({"a b c\n12 High St\n3 Low Rd\n"}), "a b c:12 High St a b c:3 Low Rd");
  EXPECT_EQ(loaded({"hh:mm\n10:30\n"}), "hh:mm:10:30");
  EXPECT_EQ(loaded({"x y z\n1 2 3\n4 5 6\n", "t.txt"}), "x:1,y:2,z:3 x:4,y:5,z:6");
}

TEST(Survey, TheHeaderLineCountsExcelsDelimiterLine) {
  EXPECT_EQ(loaded({.content = "sep=;\nTitle;x\na;b\n1;2\n", .csv = {.header_line = 3, .infer_types = true}}), "a:1,b:2");
}

TEST(Survey, ABadRowNeverHidesGoodOnes) {
  const auto surveyed = [](const std::string& rows) {
    return Surveying{.content = "id,v\n1,a\n" + rows, .arguments = R"({"bad_rows":true})"}.survey();
  };
  for (const char* rows : {"2,\"b\n3,c\n4,d\n", "2,\"b\n3,c\n4,\"d\"\n", "2,\"b\n3,c\n4\",d\n"})
    EXPECT_THAT(surveyed(rows), ::testing::AllOf(HasSubstr("up to line 5"), HasSubstr(R"("is_bad_row":false)"))) << rows;
  for (const char* rows : {"2,\"b\n\n", "2,\"b\nc\",d\n"}) EXPECT_THAT(surveyed(rows), HasSubstr(R"("rows":2,"bad_rows":1)")) << rows;
}

TEST(Survey, APointIsDecimalWithoutSignsOfADecimalComma) {
  for (const Surveying& input : {column_of({"0", "1.250"}, ','), column_of({"0", "1.250"}, '\t'), Surveying{"v;p\n0;9.99\n1.250;4.50\n"},
                                 Surveying{"v,p\n0,\"9,99\"\n1.250,\"4,50\"\n"}}) {
    EXPECT_EQ(typed_as(input), "decimal(38,3) 0 1.250");
    EXPECT_THAT(input.survey(), HasSubstr("1.250 has a decimal point"));
  }
}

TEST(Survey, NotesRowsThatMayNotBeData) {
  EXPECT_THAT(Surveying{"v,n\na,1\nTotal,1\n,\n"}.survey(), ::testing::AllOf(HasSubstr("like a total"), HasSubstr("all empty")));
  EXPECT_THAT(Surveying{"id,v\n1,a\n,\nStaff,\nann,b\n"}.survey(), HasSubstr("Line 4 may start a footnote or another table"));
  EXPECT_THAT(Surveying{"mass,time\nkg,s\n1,2\n"}.survey(), HasSubstr("looks like a second header"));
  EXPECT_THAT(Surveying{"id,v\n1,a\n\n2,\n"}.survey(), HasSubstr(R"("notes":[])"));
}

TEST(Survey, ReadsNumbersAsProgramsPrintThem) {
  EXPECT_EQ(typed_as(column_of({"9.5", "1e-05", ".5", "-0.0", "1.5E+3"})), "decimal(38,5) 9.5 0.00001 0.5 0.0 1500");
  EXPECT_EQ(typed_as(column_of({"1e-300", "2.5"})), "double 1e-300 2.5");
  EXPECT_EQ(typed_as(column_of({"1,234.5", "1,000"})), "decimal(38,1) 1234.5 1000");
  EXPECT_EQ(typed_as(column_of({"100.000", "1,5"}, ';')), "decimal(38,1) 100000 1.5");
  for (const char* code : {"007", "12E3", "+49", "1,2", "192.168.100.200"})
    EXPECT_EQ(typed_as(column_of({"5", code})), fmt::format(R"(string "5" "{}")", code));
  EXPECT_THAT(column_of({"5", "open"}).survey(), HasSubstr(R"("forced_by":{"text":"open","file":"t.csv","line":3})"));
}

TEST(Survey, AWordForAMissingValueIsNullOnlyAmongNumbers) {
  EXPECT_EQ(typed_as(column_of({"NA", "5", "#N/A", "1,234.5", " null"})), "decimal(38,1) null 5 null 1234.5 null");
  EXPECT_EQ(typed_as(column_of({"5", "NA"}), "string"), R"(string "5" "NA")");
  for (const char* other : {"NO", "007", "2026-03-01", "true", "NA"})
    EXPECT_EQ(typed_as(column_of({"NA", other})), fmt::format(R"(string "NA" "{}")", other));
  Surveying input = column_of({"5", "NA"});
  input.csv.null_values = {"-"};
  EXPECT_THAT(input.survey(), HasSubstr(R"("forced_by":{"text":"NA")"));
}

TEST(Survey, MostBytesDecideTheEncoding) {
  const auto in_legacy_bytes = [](const char* cells) { return loaded({fmt::format("v,k\n{},1\n", cells)}); };
  EXPECT_EQ(in_legacy_bytes("\x84Gr\xF6\xDF"
                            "e\x93 in m\xB2 f\xFCr M\xFCller\xB4s"),
            "v:„Größe“ in m² für Müller´s,k:1");
  // Czech, Polish, Hungarian, Turkish, and German from DOS and from a Mac.
  for (const char* cell : {"d\xECl\xE1n\xED m\xE1 b\xEDl\xE9", "Krak\xF3w g\xF3ra by\xB3", "\xE9v v\xE1ros \xFAt k\xF6z els\xF5",
                           "g\xFCn \xF6n \xE7ok k\xFDz", "K\x94ln M\x84rz", "K\x9Aln M\x8Arz"})
    EXPECT_THAT(in_legacy_bytes(cell), HasSubstr("encoding=windows-1250")) << cell;
}

TEST(Survey, AWordAboveDatesOrNumbersDecidesTheHeader) {
  EXPECT_EQ(loaded({"period,area,0,1,2\n2026-01-01,N,5,6,7\n"}), "period:2026-01-01,area:N,0:5,1:6,2:7");
  EXPECT_EQ(loaded({"depth,10,25\n1.5,7,8\n"}), "depth:1.5,10:7,25:8");
}

TEST(Survey, NeverGuessesAThousandsSeparatorSilently) {
  EXPECT_THAT(column_of({"100.000"}).survey(), HasSubstr("100.000 has a decimal point"));
  for (Surveying input : {column_of({"100.000", "500"}, ';'), column_of({"100.000", "1.234"}, ';')}) {
    EXPECT_THAT(input.survey(), HasSubstr("\"tie\""));
    EXPECT_THAT(typed_as(input), HasSubstr(R"(string "100.000")"));
    input.csv.decimal_separator = readers::DecimalSeparator::kComma;
    EXPECT_THAT(typed_as(input), HasSubstr("int64 100000"));
  }
}

TEST(Survey, ReadsOnlyUnambiguousDates) {
  EXPECT_EQ(typed_as(column_of({"1/2/2026", "3/25/2026", "4 Mar 2026"})), R"(date "2026-01-02" "2026-03-25" "2026-03-04")");
  EXPECT_EQ(typed_as(column_of({"2026-01-01 10:00", "25.03.2026 12:05 AM"})), R"(timestamp "2026-01-01 10:00:00" "2026-03-25 00:05:00")");
  EXPECT_THAT(column_of({"25/3/2026", "3/25/2026"}).survey(), HasSubstr("has another order"));
  EXPECT_EQ(typed_as(column_of({"soon", "1/2/2026", "25/3/2026"}), "date"), R"(date "soon" "2026-02-01" "2026-03-25")");
  Surveying input = column_of({"01/02/2026"});
  EXPECT_EQ(typed_as(input), R"(string "01/02/2026")");
  EXPECT_THAT(input.survey(), HasSubstr("csv.date_order=dmy"));
  input.csv.date_order = readers::DateOrder::kDmy;
  EXPECT_EQ(typed_as(input), R"(date "2026-02-01")");
}

TEST(Survey, TypesJsonFromAllRows) {
  const auto json = [](const Lines& values) {
    return Surveying{fmt::format("{{\"v\":{}}}", fmt::join(values, "}\n\n{\"v\":")), "t.jsonl"};
  };
  EXPECT_EQ(typed_as(json({"null", "9", "100.000"})), "decimal(38,3) null 9 100.000");
  EXPECT_EQ(typed_as(json({R"("2026-03-01T10:00:00Z")"})), R"(timestamptz "2026-03-01T10:00:00Z")");
  EXPECT_EQ(typed_as(json({R"("12")"})), R"(string "12")");
  EXPECT_EQ(typed_as(json({"1", "[2]"})), "json 1 [2]");
  EXPECT_EQ(typed_as(json({R"("\\x00ff")"}), "binary"), R"(binary "AP8=")");
}

TEST(Survey, ThePlansTypeDecidesTheValues) {
  EXPECT_EQ(typed_as(column_of({"1.50", "1e-05", ""}), "string"), R"(string "1.50" "1e-05" null)");
  EXPECT_EQ(typed_as(column_of({"10.0", "1.5", "x"}), "int32"), R"(int32 10 1.5 "x")");
  EXPECT_EQ(typed_as(column_of({"t", "No"}), "boolean"), "boolean true false");
  EXPECT_EQ(typed_as(column_of({"\\x00ff", "hi"}), "binary"), R"(binary "AP8=" "aGk=")");
  EXPECT_EQ(typed_as(column_of({"[1, 2]", "{}"}), "list<int32>"), R"(list<int32> [1,2] "{}")");
  EXPECT_THAT(typed_as(column_of({R"({"a": 1})", "{"}), "json"), HasSubstr(R"(json {"a":1}line 3: column "v" needs JSON)"));
}

TEST_F(FileSourceTest, APlanRenamesColumnsAndNamesABadLineAfterARestart) {
  std::ofstream(folder_.file("a.csv")) << "Title\nID;v\n1;\"a\nb\"\n2;b;c\n3;d\n";
  const std::string config = fmt::format(R"({{"paths":["{}"],"format":"auto","csv":{{"infer_types":true}},"plan_file":"{}"}})",
                                         folder_.file("*.csv"), folder_.file("plan"));
  const std::string plan = testing::SourceOf<FileSource>().act_detached(config, "survey", R"({"bad_rows":true})").result;
  ASSERT_THAT(plan, HasSubstr(R"("rows":3,"bad_rows":1)"));
  std::ofstream(folder_.file("plan")) << with_plan_member(plan, "name", R"("id")");
  start(config);
  EXPECT_EQ(payloads(take_and_ack(1)), Lines{R"({"id":1,"v":"a\nb"})"});
  restart();
  const PollReport rest = take_and_ack();
  ASSERT_EQ(payloads(rest), (Lines{"2;b;c", R"({"id":3,"v":"d"})"}));
  EXPECT_THAT(rest.records[0].headers.back().second, HasSubstr("a.csv line 5: the row has 3 fields"));
}

}  // namespace
}  // namespace sluice::file_source

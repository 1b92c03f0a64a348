// SPDX-License-Identifier: Apache-2.0
// A running source with csv.survey.
#include <algorithm>
#include <map>

#include <sluice/gzip.hpp>

#include "source_fixture.hpp"

namespace sluice::file_source {
namespace {

class FileSourceCsvSurvey : public FileSourceTest {
 protected:
  FileSourceCsvSurvey() { manual_clock_ = true; }

  void start_with(const std::string& csv = R"(, "survey": true)") {
    start_on("*.csv*", R"(, "format": "auto", "compression": "auto", "csv": {"infer_types": true)" + csv + "}");
  }
  Lines read_later() {
    host().advance(std::chrono::seconds(2));
    return drain();
  }
  std::string problems() {
    EXPECT_EQ(read_later(), Lines{});
    std::string all;
    for (const Condition& condition : host().conditions()) all += condition.code + ": " + condition.text + "\n";
    return all;
  }
  void expect_problem(const std::string& words) {
    const std::string all = problems();
    EXPECT_NE(all.find(words), std::string::npos) << all;
  }
};

TEST_F(FileSourceCsvSurvey, LaterFilesFollowTheFirstOnesAfterARestart) {
  start_with();
  EXPECT_EQ(drain(), Lines{});
  folder_.write("a.csv", "Day;sum\n3/25/2026;1.234,50\n");
  EXPECT_EQ(read_later(), Lines{R"({"Day":"2026-03-25","sum":1234.50})"});
  folder_.write("b.csv.gz", gzip_compress("sum;DAY;new\n1.234;01/02/2026 10:00;7\n"));
  restart();
  EXPECT_EQ(drain(), Lines{R"({"sum":1234,"Day":"2026-01-02 10:00:00","new":7})"});
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceCsvSurvey, APartlyReadFileKeepsItsLayout) {
  folder_.write("a.csv", "Caf\xE9 report\n\nname;n\ncaf\xE9;1\nth\xE9;2\n");
  start_with();
  EXPECT_EQ(payloads(take(1)), Lines{R"({"name":"café","n":1})"});
  ASSERT_FALSE(source().nack());
  EXPECT_EQ(payloads(take_and_ack(1)), Lines{R"({"name":"café","n":1})"});
  // A survey would refuse this byte.
  folder_.append("a.csv", "\xB3;3\n");
  restart();
  EXPECT_EQ(drain(), (Lines{R"({"name":"thé","n":2})", R"({"name":"³","n":3})"}));
}

TEST_F(FileSourceCsvSurvey, AGrowingFileGetsItsLayoutWithItsFirstRow) {
  folder_.write("a.csv", "");
  start_with();
  for (const char* part : {"Rep", "ort\n", "id;"}) {
    folder_.append("a.csv", part);
    EXPECT_EQ(read_later(), Lines{});
  }
  folder_.append("a.csv", "sum;n\n1;2,5;7\n2;\"3");
  EXPECT_EQ(read_later(), Lines{R"({"id":1,"sum":2.5,"n":7})"});
  folder_.append("a.csv", ",25\";8\n");
  EXPECT_EQ(read_later(), Lines{R"({"id":2,"sum":3.25,"n":8})"});
}

TEST_F(FileSourceCsvSurvey, AnOnlyRowWithoutANewlineIsReadAfterTheWait) {
  folder_.write("a.csv", "id,sum\n1,\"1,234.50\"");
  start_with();
  EXPECT_EQ(drain(), Lines{});
  host().advance(std::chrono::minutes(6));
  EXPECT_EQ(drain(), Lines{R"({"id":1,"sum":1234.50})"});
}

TEST_F(FileSourceCsvSurvey, AFileThatIsOverwrittenBeforeItsFirstBatchIsSurveyedAgain) {
  folder_.write("a.csv", "a,b\n1,2\n");
  start_with();
  (void)take();
  ASSERT_FALSE(source().nack());
  folder_.write("a.csv", "b,a\n30,40\n");
  EXPECT_EQ(read_later(), Lines{R"({"b":30,"a":40})"});
}

TEST_F(FileSourceCsvSurvey, AColumnWithLaterTextStillConvertsItsNumbers) {
  folder_.write("a.csv", "id;sum\n1;1.234,5\n");
  start_with();
  EXPECT_EQ(drain(), Lines{R"({"id":1,"sum":1234.5})"});
  folder_.append("a.csv", "2;n/a\n3;1.234\n4;007\n5;+49\n");
  EXPECT_EQ(read_later(),
            (Lines{R"({"id":2,"sum":"n/a"})", R"({"id":3,"sum":1234})", R"({"id":4,"sum":"007"})", R"({"id":5,"sum":"+49"})"}));
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceCsvSurvey, TextThatResemblesANumberOrADateStaysAsWritten) {
  folder_.write("a.csv", "tags,host,day\n7,7,3/25/2026\n");
  start_with();
  EXPECT_EQ(drain().size(), 1U);
  folder_.append("a.csv", "\"1,2\",192.168.100.200,01/02/2026 or later\n");
  EXPECT_EQ(read_later(), Lines{R"({"tags":"1,2","host":"192.168.100.200","day":"01/02/2026 or later"})"});
  restart();
  folder_.write("b.csv", "tags,host\n1.5,8\n");
  EXPECT_EQ(drain(), Lines{R"({"tags":1.5,"host":8})"});
}

TEST_F(FileSourceCsvSurvey, TextBeforeTheFirstDecimalMakesAGroupedNumberAmbiguous) {
  folder_.write("a.csv", "id;sum\n1;5\n");
  start_with();
  EXPECT_EQ(drain().size(), 1U);
  folder_.append("a.csv", "2;k.A.\n3;2,50\n");
  EXPECT_EQ(read_later().size(), 2U);
  EXPECT_EQ(problems(), "");
  folder_.append("a.csv", "4;1.234\n");
  EXPECT_EQ(read_later().size(), 1U);
  expect_problem("file.column_ambiguous");
}

TEST_F(FileSourceCsvSurvey, TextWithADotFollowsDecimalCommas) {
  folder_.write("a.csv", "id;preis\n1;1,50\n");
  start_with();
  EXPECT_EQ(drain().size(), 1U);
  folder_.append("a.csv", "2;k.A.\n3;2,50\n");
  EXPECT_EQ(read_later(), (Lines{R"({"id":2,"preis":"k.A."})", R"({"id":3,"preis":2.50})"}));
}

TEST_F(FileSourceCsvSurvey, AFileWithAnotherDateOrderWaitsForTheSetting) {
  folder_.write("a.csv", "id,day\n1,3/25/2026\n");
  start_with();
  EXPECT_EQ(drain().size(), 1U);
  folder_.write("b.csv", "id,day\n2,01/02/2026\n3,25/03/2026\n");
  EXPECT_EQ(read_later(), Lines{});
  expect_problem(R"(line 3: in column "day", 25/03/2026 has another order than earlier values; correct the file, or set csv.date_order)");
  start_with(R"(, "survey": true, "date_order": "dmy")");
  EXPECT_EQ(drain(), (Lines{R"({"id":2,"day":"2026-02-01"})", R"({"id":3,"day":"2026-03-25"})"}));
}

TEST_F(FileSourceCsvSurvey, AnAppendedRowWithAnUnclearNumberIsBadAndLeavesNoTrace) {
  folder_.write("a.csv", "id,n\n1,5\n");
  start_with(R"(, "survey": true, "keep_bad_rows": true)");
  EXPECT_EQ(drain().size(), 1U);
  folder_.append("a.csv", "2,\"1,234\"\n3,6\n");
  EXPECT_EQ(read_later(), (Lines{"2,\"1,234\"", R"({"id":3,"n":6})"}));
  start_with();
  folder_.append("a.csv", "4,\"1,234\"\n");
  EXPECT_EQ(read_later(), Lines{});
  expect_problem("csv.decimal_separator=point");
}

TEST_F(FileSourceCsvSurvey, AmbiguitiesNameTheirSetting) {
  folder_.write("a.csv", "id,day\n1,01/02/2026\n");
  folder_.write("b.csv", "a;b,c\nd;e,f\n");
  start_with();
  EXPECT_EQ(drain(), Lines{R"({"id":1,"day":"01/02/2026"})"});
  expect_problem("file.column_ambiguous");
  expect_problem("csv.date_order=dmy");
  expect_problem("csv.delimiter=;");
  folder_.write("b.csv", "id,day\n2,25/02/2026\n");
  EXPECT_EQ(read_later(), Lines{R"({"id":2,"day":"25/02/2026"})"});
}

TEST_F(FileSourceCsvSurvey, AStateWithoutAPlanContinues) {
  folder_.write("a.csv", "id,sum,zip\n1,2.5,007\n");
  start_with("");
  EXPECT_EQ(drain(), Lines{R"({"id":1,"sum":2.5,"zip":"007"})"});
  folder_.append("a.csv", "2,\"1,234\",8\n");
  start_with();
  EXPECT_EQ(drain(), Lines{R"({"id":2,"sum":1234,"zip":"8"})"});
}

class FileSourceDetectsTables : public FileSourceCsvSurvey {
 protected:
  void start_detecting(bool detects = true) {
    start_on("*", std::string(R"(, "format": "auto", "csv": {"infer_types": true, "survey": true}, "detect_tables": )") +
                      (detects ? "true" : "false"));
  }
  std::string next_description() {
    host().advance(std::chrono::seconds(2));
    const PollReport report = take_and_ack();
    for (const auto& [name, value] : report.records.at(0).headers) {
      if (name == "sluice.schema") return value;
    }
    return "";
  }
};

TEST_F(FileSourceDetectsTables, AMissingWordAmongNumbersIsNullAlsoAfterARestart) {
  folder_.write("a.csv", "mass,land\n9.5,DE\nNA,NA\n");
  start_detecting();
  EXPECT_EQ(drain(), (Lines{R"({"mass":9.5,"land":"DE"})", R"({"mass":null,"land":"NA"})"}));
  folder_.append("a.csv", "N/A,FR\n2,NA\n");
  restart();
  EXPECT_EQ(drain(), (Lines{R"({"mass":null,"land":"FR"})", R"({"mass":2,"land":"NA"})"}));
}

TEST_F(FileSourceDetectsTables, ColumnsAndFilesThatWereDeliveredWithoutTheSettingKeepTheirShape) {
  folder_.write("a.csv", "mass\n9.5\nNA\n");
  folder_.write("b.txt", "id,n\n1,2\n3,4\n");
  start_detecting(false);
  Lines lines = drain();
  std::ranges::sort(lines);
  EXPECT_EQ(lines, (Lines{"1,2", "3,4", "id,n", R"({"mass":"9.5"})", R"({"mass":"NA"})"}));
  folder_.append("a.csv", "NA\n");
  start_detecting();
  EXPECT_EQ(drain(), Lines{R"({"mass":"NA"})"});
  folder_.append("b.txt", "5,6\n");
  EXPECT_EQ(read_later(), Lines{"5,6"});
}

TEST_F(FileSourceDetectsTables, AColumnWithoutValuesGetsTheTypeOfALaterFile) {
  folder_.write("a.csv", "id,late\n1,\n");
  start_detecting();
  EXPECT_EQ(drain(), Lines{R"({"id":1,"late":null})"});
  host().advance(std::chrono::minutes(6));
  folder_.write("b.csv", "id,late\n2,9.5\n");
  restart();
  EXPECT_EQ(drain(), Lines{R"({"id":2,"late":9.5})"});
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceDetectsTables, ATextFileWithAHeaderIsATableAlsoAfterARestart) {
  folder_.write("a.txt", "id\tname\n1\tAda\n2\tBob\n");
  start_detecting();
  EXPECT_EQ(drain(), (Lines{R"({"id":1,"name":"Ada"})", R"({"id":2,"name":"Bob"})"}));
  folder_.append("a.txt", "3\tCy\n");
  restart();
  EXPECT_EQ(drain(), Lines{R"({"id":3,"name":"Cy"})"});
}

TEST_F(FileSourceDetectsTables, ATextFileThatHasOnlyItsHeaderWaitsForARow) {
  start_detecting();
  for (const char* part : {"id\tna", "me\n", "1\tA"}) {
    folder_.append("a.txt", part);
    EXPECT_EQ(read_later(), Lines{});
    EXPECT_EQ(read_later(), Lines{});
  }
  restart();
  EXPECT_EQ(read_later(), Lines{});
  folder_.append("a.txt", "da\n");
  EXPECT_EQ(read_later(), Lines{R"({"id":1,"name":"Ada"})"});
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceDetectsTables, TheFirstLineOfALogWaitsOnlyIfItResemblesAHeader) {
  start_detecting();
  for (const std::string line : {"started", "Started, at last", "2026-03-01 10:00:00,123 INFO up", "OK,ready", "INFO|main|starting"}) {
    folder_.write(std::to_string(line.size()) + ".txt", line + "\n");
    EXPECT_EQ(read_later(), Lines{line});
  }
  folder_.write("a.txt", "set|name\n");
  folder_.write("b.txt", "get|name\n");
  EXPECT_EQ(read_later(), Lines{});
  folder_.append("a.txt", "set|city\n");
  EXPECT_EQ(read_later(), (Lines{"set|name", "set|city"}));
  host().advance(std::chrono::minutes(6));
  EXPECT_EQ(read_later(), Lines{"get|name"});
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceDetectsTables, ALogStaysLines) {
  start_detecting();
  for (const auto& [name, lines] : std::map<std::string, Lines>{{"a.txt", {"2026-03-01,INFO,1", "2026-03-02,WARN,2", "2026-03-02,WARN,3"}},
                                                                {"b.txt", {"Started, at last", "Waiting, again", "Stopped, for now"}},
                                                                {"b2.txt", {"INFO|main|starting", "INFO|main|port 80", "WARN|db|slow"}},
                                                                {"c.log", {"id,n", "1,2", "3,4"}},
                                                                {"d", {"id,n", "1,2", "3,4"}},
                                                                {"e.json", {R"({"a":1,)", R"({"a":2})", "panic"}}}) {
    folder_.write(name, lines[0] + "\n" + lines[1] + "\n" + lines[2] + "\n");
    EXPECT_EQ(read_later(), lines);
    folder_.append(name, "  at \"main\n");
    EXPECT_EQ(read_later(), Lines{"  at \"main"});
  }
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceDetectsTables, TheListOfAGrowingDocumentGivesTheRows) {
  start_detecting();
  for (const char* part : {"{", R"("count":3,"results":[{"n":1},)", R"({"n":2},{"n":3}])"}) {
    folder_.append("a.json", part);
    EXPECT_EQ(read_later(), Lines{});
  }
  folder_.append("a.json", "}");
  host().advance(std::chrono::seconds(2));
  EXPECT_EQ(payloads(take_and_ack(1)), Lines{R"({"n":1})"});
  restart();
  EXPECT_EQ(drain(), (Lines{R"({"n":2})", R"({"n":3})"}));
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceDetectsTables, ALineWithAListIsADocumentUnlessAnotherLineFollowsSoon) {
  const std::string line = R"({"kind":"sale","items":[{"n":1}]})";
  folder_.write("log.json", line + "\n");
  folder_.write("page.json", line + "\n");
  start_detecting();
  EXPECT_EQ(drain(), Lines{});
  folder_.append("log.json", "{}\n");
  Lines lines = read_later();
  std::ranges::sort(lines);
  EXPECT_EQ(lines, (Lines{line, R"({"n":1})", "{}"}));
  EXPECT_EQ(problems(), "");
  restart();
  folder_.append("page.json", line + "\n");
  EXPECT_EQ(read_later(), Lines{line});
  expect_problem("page.json has gained a second JSON document");
}

TEST_F(FileSourceDetectsTables, ALineThatFollowsAPartlyDeliveredListIsWhole) {
  const std::string line = R"({"kind":"sale","items":[{"n":1},{"n":2}]})";
  folder_.write("a.json", line + "\n");
  start_detecting();
  EXPECT_EQ(drain(), Lines{});
  host().advance(std::chrono::seconds(2));
  Lines lines;
  for (int i = 0; i < 5 && lines.empty(); ++i) lines = payloads(take_and_ack(1));
  EXPECT_EQ(lines, Lines{R"({"n":1})"});
  folder_.append("a.json", line + "\n");
  EXPECT_EQ(read_later(), (Lines{R"({"n":2})", line}));
  expect_problem("file.record_split");
}

TEST_F(FileSourceDetectsTables, ALineWithALogLevelIsWholeAtOnce) {
  const std::string line = R"({"level":"info","items":[{"n":1}]})";
  start_detecting();
  for (int i = 0; i < 2; ++i) {
    folder_.append("a.json", line + "\n");
    EXPECT_EQ(read_later(), Lines{line});
  }
  folder_.write("b.json", R"({"level":"country","results":[{"n":1}]})" + std::string("\n"));
  EXPECT_EQ(read_later(), Lines{});
  EXPECT_EQ(read_later(), Lines{R"({"n":1})"});
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceDetectsTables, EachVersionOfARewrittenDocumentArrives) {
  start_detecting();
  for (const std::string row : {R"({"n":1})", R"({"n":22})", R"({"n":3})"}) {
    folder_.write("status.json", R"({"results":[)" + row + "]}\n");
    EXPECT_EQ(read_later(), Lines{});
    EXPECT_EQ(read_later(), Lines{row});
  }
}

TEST_F(FileSourceDetectsTables, ALargeDocumentIsSurveyedAgainAfterAPause) {
  folder_.write("a.json", "{\n\"results\":[{\"n\":1}," + std::string(1'200'000, ' ') + R"({"n":2})");
  start_detecting();
  EXPECT_EQ(read_later(), Lines{});
  folder_.append("a.json", "]}\n");
  EXPECT_EQ(read_later(), Lines{});
  Lines lines = read_later();
  std::ranges::copy(read_later(), std::back_inserter(lines));
  EXPECT_EQ(lines, (Lines{R"({"n":1})", R"({"n":2})"}));
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceDetectsTables, ADelimiterInTheSettingsMakesNoTableOfPlainText) {
  folder_.write("a.txt", "started the export\nwrote 1 row\ndone\n");
  start_on("*", R"(, "format": "auto", "csv": {"infer_types": true, "survey": true, "delimiter": ";"}, "detect_tables": true)");
  EXPECT_EQ(drain(), (Lines{"started the export", "wrote 1 row", "done"}));
}

TEST_F(FileSourceDetectsTables, ADocumentWithSeveralListsNamesTheSetting) {
  folder_.write("a.json", R"({"cats":[{"n":1}],"dogs":[{"n":2}]})");
  start_detecting();
  EXPECT_EQ(drain(), Lines{});
  expect_problem("array_field=dogs");
}

TEST_F(FileSourceDetectsTables, OnlyAJsonFieldOfMixedTypesIsDescribed) {
  folder_.write("a.jsonl", "{\"id\":1,\"zip\":10115}\n{\"id\":2.5,\"zip\":null}\n");
  start_detecting();
  EXPECT_EQ(next_description(), "");
  folder_.write("b.jsonl", "{\"id\":3,\"zip\":\"01067\"}\n{\"id\":4,\"zip\":10115}\n");
  EXPECT_NE(next_description().find(R"(struct<"id":auto,"zip":string>)"), std::string::npos);
  folder_.write("c.jsonl", "{\"zip\":20095}\n");
  EXPECT_EQ(next_description(), "");
}

TEST_F(FileSourceDetectsTables, AWorkbookNamesTheCommandThatReadsIt) {
  folder_.write("a.xlsx", "PK\x03\x04 a\n");
  start_detecting();
  expect_problem("only `sluice copy` reads");
}

}  // namespace
}  // namespace sluice::file_source

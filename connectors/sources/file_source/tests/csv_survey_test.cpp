// SPDX-License-Identifier: Apache-2.0
// A running source with csv.survey.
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

}  // namespace
}  // namespace sluice::file_source

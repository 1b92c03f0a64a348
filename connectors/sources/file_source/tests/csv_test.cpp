// SPDX-License-Identifier: Apache-2.0
#include <sluice/gzip.hpp>

#include "source_fixture.hpp"

namespace sluice::file_source {
namespace {

class FileSourceCsv : public FileSourceTest {
 protected:
  FileSourceCsv() { manual_clock_ = true; }

  // Reads a new file to its end.
  Lines read(const std::string& content, const std::string& csv = "") {
    const std::string name = "table" + std::string(++files_, 'x');
    folder_.write(name, content);
    start_on(name, R"(, "format": "csv", "gzip": true, "partial_line_wait": "0s", "csv": {)" + csv + "}");
    return drain();
  }
  void expect_problem(const std::string& words) {
    host().advance(std::chrono::seconds(2));
    EXPECT_EQ(drain(), Lines{});
    std::string all;
    for (const Condition& condition : host().conditions()) all += condition.text;
    EXPECT_NE(all.find(words), std::string::npos) << all;
  }

 private:
  std::size_t files_ = 0;
};

TEST_F(FileSourceCsv, UntidyFilesGiveTheCleanResult) {
  for (const std::string& content : Lines{
           "id,note\n007,\"a\n\nb\"\n2,\"5\"\" disk\"\n",
           "\uFEFFid;note\r\n007;\"a\r\n\r\nb\"\r\n;\r\n\r\n2;5\" disk",
           "Stock\t\r\rid\tnote\r007\t\"a\n\nb\"\r2\t5\" disk\r",
           "sep=;\n id ;note;\n007;\"a\n\nb\";\n id ;note;\n2;5\" disk;\n",
           "id, \"note\"\n007, \"a\n\nb\"\n2, 5\" disk\n",
           gzip_compress("id|note\n007|\"a\n\nb\"\n2|5\" disk\n"),
       }) {
    EXPECT_EQ(read(content), (Lines{R"({"id":"007","note":"a\n\nb"})", R"({"id":"2","note":"5\" disk"})"})) << content;
  }
  EXPECT_EQ(read("a;\"b,c\"\n1;2\n"), Lines{R"({"a":"1","b,c":"2"})"});
  EXPECT_EQ(read("a\nx\n", R"("header_line": 1)"), Lines{R"({"a":"x"})"});
  EXPECT_EQ(read("1,2\n", R"("columns": ["a", "b"])"), Lines{R"({"a":"1","b":"2"})"});
}

TEST_F(FileSourceCsv, EachFileKeepsItsHeaderOverRestartsAndRejectedBatches) {
  folder_.write("one.csv", "Title\na;b\n1;2\n3;4\n5;\"x\n");
  folder_.write("two.csv", "c,d\n");
  start_on("*.csv", R"(, "format": "csv")");
  EXPECT_EQ(payloads(take_and_ack(1)), Lines{R"({"a":"1","b":"2"})"});
  EXPECT_EQ(payloads(take(1)), Lines{R"({"a":"3","b":"4"})"});
  ASSERT_FALSE(source().nack());
  EXPECT_EQ(drain(), Lines{R"({"a":"3","b":"4"})"});
  folder_.append("one.csv", "y\"\n");
  restart();
  EXPECT_EQ(drain(), Lines{R"({"a":"5","b":"x\ny"})"});
  folder_.append("two.csv", "7,8\n");
  restart();
  EXPECT_EQ(drain(), Lines{R"({"c":"7","d":"8"})"});
}

TEST_F(FileSourceCsv, NamesWhatIsAmbiguous) {
  for (const auto& [content, words] : {std::pair{"a;b,c\n1;2,3\n", "csv.delimiter"},
                                       {"a,a\n1,2\n", "twice"},
                                       {"name\nAl\nSmith, Jo\n", "value with a comma"},
                                       {",value\na,x\nb,y\n", "has no name"},
                                       {"Customers, March\nname,city\n", "no spaces"},
                                       {"1,x\n2,y\n", "csv.columns"},
                                       {"a\nx\n", "single column"},
                                       {"Stock, March\na,b,c\n", "csv.header_line"},
                                       {"e,f\n1,\xE9\n", "encoding"},
                                       {"g,h\n1,\"x\n2,y\n", "never closed"}}) {
    EXPECT_EQ(read(content), Lines{}) << content;
    expect_problem(words);
  }
}

TEST_F(FileSourceCsv, StopsAtABadRow) {
  EXPECT_EQ(read("a,b\n1,2\n3\n4,5\n"), Lines{R"({"a":"1","b":"2"})"});
  expect_problem("the row at byte 8 has 1 fields");
}

TEST_F(FileSourceCsv, KeepsBadRowsOnRequest) {
  EXPECT_EQ(read("c,d\n3\n4,5\n\"6\n", R"("keep_bad_rows": true)"), (Lines{"3", R"({"c":"4","d":"5"})", "\"6"}));
}

TEST_F(FileSourceCsv, LinesThatEndInAReturnResumeAfterARestart) {
  folder_.write("app.log", std::string(2000, 'x') + "\r\rtwo\rthree\r");
  start_on("app.log", R"(, "partial_line_wait": "0s")");
  EXPECT_EQ(payloads(take_and_ack(1)), Lines{std::string(2000, 'x')});
  restart();
  EXPECT_EQ(drain(), (Lines{"", "two", "three"}));
}

}  // namespace
}  // namespace sluice::file_source

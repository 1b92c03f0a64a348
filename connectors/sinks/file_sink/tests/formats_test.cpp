// SPDX-License-Identifier: Apache-2.0
#include "sink_fixture.hpp"

namespace sluice::file_sink {
namespace {

TEST_F(FileSinkTest, CsvHasOneHeaderPerFileAndNoFormulas) {
  const std::string config = R"(, "format": "csv", "csv": {"columns": ["a", "b"]}, "rotate": {"size": "40B"})";
  start_and_assign(config);
  write({R"({"b":"=1+1","a":-1e3})"});
  flush();
  write({R"({"a":"-2+3","b":"-2.5"})", R"({"a":"@x,\"y\"\n","b":[9007199254740993]})"});
  flush();
  write({R"({"b":true})"});
  EXPECT_EQ(sink().write(partition_, std::vector<std::string>{R"({"c":1})"}).failed.size(), 1U);
  flush();
  EXPECT_EQ(folder_.read("out.log.000001"), "a,b\n-1e3,'=1+1\n'-2+3,-2.5\n\"'@x,\"\"y\"\"\n\",[9007199254740993]\n");
  start_and_assign(config);
  flush();
  EXPECT_EQ(folder_.read("out.log"), "a,b\n,true\n");
}

TEST_F(FileSinkTest, AChangedCsvHeaderStartsANewFile) {
  for (const std::string csv : {R"("columns": ["a", "b"])", R"("columns": ["a", "b"])", R"("columns": ["b", "a"])", R"("columns": ["b"])",
                                R"("columns": ["b", "a", "longer"])", R"("columns": ["b", "a", "longer"], "delimiter": ";")"}) {
    const std::string config = R"(, "format": "csv", "csv": {)" + csv + "}";
    start_and_assign(config);
    start_and_assign(config);  // a restart before the first flush
    write({R"({"a":1,"b":2})"});
    flush();
  }
  EXPECT_EQ(folder_.read("out.log.000001"), "a,b\n1,2\n1,2\n");
  EXPECT_EQ(folder_.read("out.log.000002"), "b,a\n2,1\n");
  EXPECT_EQ(folder_.read("out.log.000003"), "b\n2\n");
  EXPECT_EQ(folder_.read("out.log.000004"), "b,a,longer\n2,1,\n");
  EXPECT_EQ(folder_.read("out.log"), "b;a;longer\n2;1;\n");
}

TEST_F(FileSinkTest, CsvTakesItsColumnsFromTheRecordsAndKeepsThemAfterARestart) {
  const std::string config = R"(, "format": "csv")";
  start_and_assign(config);
  EXPECT_EQ(sink().write(partition_, std::vector<std::string>{"{}"}).failed.size(), 1U);
  write({R"({"a":1})", R"({"b":"x,y","a":2})"});
  flush();
  start_and_assign(config);
  write({R"({"b":""})"});
  flush();
  EXPECT_EQ(folder_.read("out.log"), "a,b\n1,\n2,\"x,y\"\n,\"\"\n");
  write({R"({"a":3})"});
  EXPECT_TRUE(host().conditions().empty());
  write({R"({"c":4})"});
  EXPECT_EQ(host().conditions().at(0).code, "file.new_column");
  flush();
  EXPECT_EQ(folder_.read("out.log.000001"), "a,b\n1,\n2,\"x,y\"\n,\"\"\n3,\n");
  EXPECT_EQ(folder_.read("out.log"), "a,b,c\n,,4\n");
}

TEST_F(FileSinkTest, ANameThatPromisesAnotherFormatHasAWarning) {
  for (const std::string name : {"out.parquet", "out.csv.gz", "out.zst"}) {
    testing::SinkOf<FileSink> named;
    ASSERT_FALSE(named->open(R"({"path": ")" + folder_.file(name) + R"("})"));
    ASSERT_EQ(named.host().conditions().size(), 1U);
    EXPECT_EQ(named.host().conditions().front().code, "file.plain_text");
  }
}

TEST_F(FileSinkTest, CsvRowsDoNotFollowTheLinesOfAnotherFormat) {
  start_and_assign();
  write({R"({"a":1})"});
  flush();
  start_and_assign(R"(, "format": "csv")");
  write({R"({"a":2})"});
  flush();
  EXPECT_EQ(folder_.read("out.log.000001"), "{\"a\":1}\n");
  EXPECT_EQ(folder_.read("out.log"), "a\n2\n");
}

TEST_F(FileSinkTest, NestsOnlyValidJsonPayloads) {
  start_and_assign(R"(, "nested_payload": true)");
  write({"{\n\"n\": 1.10}", "{}, {}"});
  flush();
  const std::string output = folder_.read("out.log");
  EXPECT_NE(output.find("\"payload\":{\"n\":1.10}}\n"), std::string::npos) << output;
  EXPECT_NE(output.find("\"payload\":\"{}, {}\"}\n"), std::string::npos) << output;
}

}  // namespace
}  // namespace sluice::file_sink

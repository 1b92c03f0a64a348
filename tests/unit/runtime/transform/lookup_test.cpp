// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <fstream>

#include "runtime/transform/lookup/lookup_file.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

class Lookup : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(file_); }

  void write(const std::string& text) const { std::ofstream(file_, std::ios::binary) << text; }
  [[nodiscard]] std::string step(const std::string& keys) const {
    return "{`type`:`lookup`,`file`:`" + file_.string() + "`,`key_column`:`id`," + keys + "}";
  }

  const std::filesystem::path file_ = std::filesystem::path(testing::TempDir()) / fmt::format("sluice-lookup-{}.csv", ::getpid());
};

// The cells of the row with the key 1, or the error.
std::string lookup_row(std::string_view bytes, const LookupTable::Layout& layout = {.key_column = "id"}) {
  const auto table = LookupTable::read(bytes, layout);
  return table ? fmt::format("{}={}", fmt::join(table->columns(), "|"), fmt::join(table->find("1"), "|")) : table.error().message();
}

}  // namespace

TEST_F(Lookup, AddsTheRowOrOneValue) {
  write("name,id,zip\nAda,7,01234\nBo,007,\n");
  check(step("`field`:`u`,`target`:`user`"), {{"{`u`:7}", "{`u`:7,`user`:{`name`:`Ada`,`zip`:`01234`}}"},
                                              {"{`u`:`007`}", "{`u`:`007`,`user`:{`name`:`Bo`,`zip`:``}}"},
                                              {"{`u`:8}", "!no row"},
                                              {"{`u`:[7]}", "!cannot look up an array"},
                                              {"{`u`:null}", "{`u`:null,`user`:null}"},
                                              {"{}", "{}"},
                                              {"TOMBSTONE", "TOMBSTONE"}});
  check(step("`field`:`u`,`target`:`.`,`columns`:[`name`],`no_match`:`null`"),
        {{"{`u`:7}", "{`u`:7,`name`:`Ada`}"}, {"{`u`:8}", "{`u`:8,`name`:null}"}});
  check(step("`field`:`a.u`,`target`:`a.n`,`value_column`:`name`"),
        {{"{`a`:[{`u`:7},{`u`:`007`}]}", "{`a`:[{`u`:7,`n`:`Ada`},{`u`:`007`,`n`:`Bo`}]}"},
         {"{`a`:null}", "{`a`:null}"},
         {"{`a`:{`u`:`__debezium_unavailable_value`}}", "{`a`:{`u`:`__debezium_unavailable_value`,`n`:`__debezium_unavailable_value`}}"}});
}

TEST_F(Lookup, ARowWithoutAKeyMatchesNothing) {
  write("id,name\n1,Ada\n,Total\n ,Note\n");
  check(step("`field`:`u`,`target`:`n`,`value_column`:`name`"), {{"{`u`:null}", "{`u`:null,`n`:null}"}, {"{`u`:``}", "{`u`:``,`n`:null}"}});
}

TEST_F(Lookup, AnUnusableFileIsAConfigurationError) {
  const std::string keys = "`field`:`u`,`target`:`t`";
  check_rejected(step(keys), "/file", "No such file");
  write("id,name\n1,a\n");
  check_rejected(step(keys + ",`max_size`:`4B`"), "/file", "max_size");
  check_rejected(step(keys + ",`columns`:[`nom`]"), "/file", "no column `nom`");
  check_rejected(step(keys + ",`delimiter`:`ab`"), "/delimiter", "one punctuation character");
}

TEST_F(Lookup, ReadsFilesAsSpreadsheetsWriteThem) {
  for (const std::string_view text : {"id,name\n1,é", "\xEF\xBB\xBFid,name\r\n1,é\r\n", "sep=;\nid;name;\n;;\n1;é;\n", "id\tname\r1\té\r",
                                      "Users, by id\n\n\"id\"|\"name\"\n\"1\"|\"é\"\n", "id, name\n1, é\nid, name\n 1 , é\n"}) {
    EXPECT_EQ(lookup_row(text), "name=é") << text;
  }
  EXPECT_EQ(lookup_row(std::string_view("\xFF\xFEi\0d\0,\0n\0\n\0001\0,\0\xE9\0", 18)), "n=é");
  EXPECT_EQ(lookup_row("id;n\n1;\xE9", {.key_column = "id", .encoding = "windows-1252"}), "n=é");
  EXPECT_EQ(lookup_row("id,n,m\n1,\"a,\n\n\"\"b\"\"\", c\n"), "n|m=a,\n\n\"b\"| c");
}

TEST_F(Lookup, NamesTheLineThatIsWrong) {
  for (const auto& [text, message] : std::initializer_list<Example>{{"id,n\n1,a\n1,b\n", "line 3 repeats the key \"1\""},
                                                                    {"id,n\n1,a,b\n", "line 2 has 3 fields"},
                                                                    {"id,n\n1\n", "line 2 has 1 fields"},
                                                                    {"id,n\n1,\"a\n2,b\n", "line 2 has a quote that is never closed"},
                                                                    {"id,n\n1,\xE9\n", "line 2 is not UTF-8"},
                                                                    {"id,n,n\n", "line 1 has the column \"n\" twice"},
                                                                    {"ID,n\n1,a\n", "check `key_column`"},
                                                                    {"", "check `key_column`"}}) {
    EXPECT_TRUE(lookup_row(text).contains(message)) << lookup_row(text);
  }
  EXPECT_EQ(lookup_row("id,n\n1,a\n1,b\n", {.key_column = "id", .duplicates = LookupTable::Duplicates::kFirst}), "n=a");
  EXPECT_EQ(lookup_row("id,n\n1,a\n1,b\n", {.key_column = "id", .duplicates = LookupTable::Duplicates::kLast}), "n=b");
}

TEST_F(Lookup, FollowsItsFileOnceItIsStable) {
  write("id,n\n1,old\n");
  LookupFile file(file_, {.key_column = "id"}, 1000);
  LookupFile::Time now;
  const auto refreshed = [&] {
    file.refresh(now += std::chrono::seconds(1));
    return file.table() ? std::string(file.table()->find("1").front()) : "error";
  };
  std::filesystem::remove(file_);
  EXPECT_EQ(refreshed(), "old");
  EXPECT_EQ(refreshed(), "error");
  write("id,n\n1,newer\n");
  refreshed();
  EXPECT_EQ(refreshed(), "newer");
}

}  // namespace sluice::transform::test

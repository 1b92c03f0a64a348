// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "runtime/modules/formats/codecs.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

// Two events with the same fields, between which only the union's index decides.
class AvroBranch : public ::testing::Test {
 protected:
  void SetUp() override {
    const std::string fields = "`fields`:[{`name`:`id`,`type`:`long`},{`name`:`email`,`type`:[`null`,`string`]}]";
    std::ofstream(schema_) << json("[{`type`:`record`,`name`:`shop.Created`," + fields + "},{`type`:`record`,`name`:`shop.Cancelled`," +
                                   fields + "}]");
  }
  void TearDown() override { std::filesystem::remove(schema_); }

  [[nodiscard]] std::string run(const std::string& step, const std::string& payload, const std::string& unions = "plain") const {
    const std::string avro = "{`type`:`avro`,`schema`:`" + schema_.string() + "`,`unions`:`" + unions + "`}";
    const auto chain = Chain::create(json("{`input_format`:" + avro + ",`output_format`:" + avro + ",`transforms`:[" + step + "]}"),
                                     {.codecs = format::make_codec_factory("."), .jq_worker = SLUICE_JQ_WORKER});
    return chain ? run_batch(**chain, {payload}).front() : chain.error().message;
  }

  const std::string created_{"\0\x0e\x02\x02x", 5};
  const std::string cancelled_ = "\x02\x0e\x02\x02x";
  const std::filesystem::path schema_ = std::filesystem::temp_directory_path() / ("avro_branch_" + std::to_string(getpid()) + ".avsc");
};

TEST_F(AvroBranch, SurvivesStepsThatEditFields) {
  const std::string without_email("\x02\x0e\0", 3);
  EXPECT_EQ(run("{`type`:`mask`,`fields`:[`email`]}", cancelled_), "\x02\x0e\x02\x06***");
  EXPECT_EQ(run("{`type`:`delete_fields`,`fields`:[`email`]}", cancelled_), without_email);
  EXPECT_EQ(run("{`type`:`keep_fields`,`fields`:[`id`]}", cancelled_), without_email);
  EXPECT_EQ(run("{`type`:`update_fields`,`fields`:{`id`:1}}", cancelled_), "\x02\x02\x02\x02x");
  EXPECT_EQ(run("{`type`:`flatten`}", cancelled_), cancelled_);
}

TEST_F(AvroBranch, JqNeedsNamedUnions) {
  EXPECT_THAT(run(jq(".id = 1"), cancelled_), ::testing::HasSubstr("the value fits both shop.Created and shop.Cancelled"));
  EXPECT_EQ(run(jq(".[].id = 1"), cancelled_, "named"), "\x02\x02\x02\x02x");
}

TEST_F(AvroBranch, JqKeepsTheBranchOfAScalarOrFails) {
  const std::string type = "`type`:[`null`,`int`,`long`,`string`,`bytes`]";
  std::ofstream(schema_) << json("{`type`:`record`,`name`:`Pair`,`fields`:[{`name`:`a`," + type + "},{`name`:`b`," + type + "}]}");
  const std::string int_7 = "\x02\x0e";
  const std::string long_7 = "\x04\x0e";
  const std::string bytes = "\x08\x02x";
  for (const std::string& pair : {long_7 + bytes, int_7 + long_7, bytes + "\x06\x08" + "eA=="}) EXPECT_EQ(run(jq("{b, a}"), pair), pair);
  EXPECT_EQ(run(jq("{a: .b, b: .a}"), long_7 + bytes), bytes + long_7);
  EXPECT_EQ(run(jq(".a += 1"), long_7 + bytes), "\x02\x10" + bytes);
  EXPECT_THAT(run(jq(".b = 1 | {x: .a}") + "," + jq("{a: .x}"), int_7 + long_7), ::testing::HasSubstr("the value fits both int and long"));
}

TEST_F(AvroBranch, OnlyConvertedValuesAreMarkedForTheSqlSinks) {
  std::ofstream(schema_) << json("[`null`,`bytes`]");
  const auto read = [&](const std::string& converts) {
    const std::string avro = "{`type`:`avro`,`schema`:`" + schema_.string() + "`,`connect_types`:" + converts + "}";
    const auto chain =
        Chain::create(json("{`input_format`:" + avro + ",`output_format`:`json`}"), {.codecs = format::make_codec_factory(".")});
    return run_batch(*chain.value(), {"\x02\x02x"}).front();
  };
  EXPECT_EQ(read("true"), "`\\\\x78` sluice.values:postgres_text");
  EXPECT_EQ(read("false"), "`eA==`");
}

TEST_F(AvroBranch, ANamedBranchSelectsEvents) {
  const std::string filter = "{`type`:`filter`,`keep`:{`field`:`\\`shop.Cancelled\\``,`exists`:true}}";
  EXPECT_EQ(run(filter, cancelled_, "named"), cancelled_);
  EXPECT_EQ(run(filter, created_, "named"), "");
}

}  // namespace sluice::transform::test

// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <filesystem>
#include <fstream>

#include "runtime/transform/steps/step.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(StepSchema, EveryDefaultIsValid) {
  for (const StepType& type : step_types()) {
    Options absent(Value::object(), "");
    absent.declare(type.keys);
    for (const config::Schema& key : type.keys) {
      if (key.default_toml.empty()) continue;
      Arena arena;
      Value table = Value::object();
      table.append(arena, key.name, absent.get(key.name));
      const Keys only{key};
      Options given(table, "");
      given.declare(only);
      EXPECT_TRUE(given.ok()) << type.name << '.' << key.name;
    }
  }
}

TEST(StepSchema, EveryKeyRejectsAValueOfTheWrongType) {
  for (const StepType& type : step_types()) {
    for (const config::Schema& key : type.keys)
      check_rejected(fmt::format("{{`type`:`{}`,`{}`:1.5}}", type.name, key.name), "/" + key.name, "");
  }
}

TEST(StepSchema, EveryStepRejectsAnUnknownKeyAndNamesAMissingOne) {
  for (const StepType& type : step_types()) {
    check_rejected(fmt::format("{{`type`:`{}`,`surplus`:1}}", type.name), "/surplus", "unknown key");
    const auto required = std::ranges::find_if(type.keys, &config::Schema::is_required);
    if (required != type.keys.end()) check_rejected(fmt::format("{{`type`:`{}`}}", type.name), "", required->name);
  }
}

TEST(StepSchema, RangesAndChoicesAreEnforced) {
  check_rejected("{`type`:`mask`,`fields`:`a`,`keep_last`:65}", "/keep_last", "an integer from 0 to 64");
  check_rejected("{`type`:`add_fields`,`fields`:{`a`:1},`mode`:`alway`}", "/mode", "did you mean `always`");
  check_rejected(jq(".", "`timeout`:`9ms`"), "/timeout", "a duration from 10ms to 1m");
  check_rejected(jq(".", "`memory_limit`:`17GiB`"), "/memory_limit", "a size from 32MiB to 16GiB");
}

TEST(StepSchema, TheReferenceNamesEveryStepAndKey) {
  std::string page;
  for (const auto& file : std::filesystem::directory_iterator(SLUICE_REFERENCE_PAGES)) {
    std::string text;
    if (file.path().filename().string().starts_with("transform")) std::getline(std::ifstream(file.path()), text, '\0');
    page += text;
  }
  for (const StepType& type : step_types()) {
    EXPECT_TRUE(page.contains(type.name)) << type.name;
    for (const config::Schema& key : type.keys) EXPECT_TRUE(page.contains('`' + key.name) || page.contains(key.name + " = ")) << key.name;
  }
}

}  // namespace sluice::transform::test

// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>

#include "core/base/random.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

// Makes compact JSON text without the code under test.
class Documents {
 public:
  explicit Documents(SeededRandom& random) : random_(random) {}

  std::string value(int depth) {
    const auto kind = random_.below(depth > 0 ? 6 : 4);
    if (kind == 0) return pick({"null", "true", "false", "-0", "9007199254740993", "18446744073709551616", "1.0"});
    if (kind == 1) return "`" + text() + "`";
    if (kind < 4) return number();
    std::string out;
    for (auto left = random_.below(7); left > 0; --left) {
      if (kind == 5) out += "`" + text() + std::to_string(left) + "`:";
      out += value(depth - 1) + (left > 1 ? "," : "");
    }
    return kind == 5 ? "{" + out + "}" : "[" + out + "]";
  }

 private:
  std::string pick(std::initializer_list<const char*> choices) { return choices.begin()[random_.below(choices.size())]; }

  std::string text() {
    std::string out;
    for (auto left = random_.below(8); left > 0; --left)
      out += pick({"a", "long word", ".", "é", "😀", "\\`", "\\\\", "\\n", "\\u0000", "\x7f"});
    return out;
  }

  std::string number() {
    std::string out = pick({"1", "-9", "0.0", "-12.5"});
    for (auto left = random_.below(30); left > 0; --left) out += static_cast<char>('0' + random_.below(10));
    return out + pick({"", "", "", "e5", "E-400", "e+400"});
  }

  SeededRandom& random_;
};

TEST(Property, UntouchedFieldsKeepTheirTextAndOrder) {
  const char* const given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t seed = given != nullptr ? std::stoull(given) : system_random().next();
  SCOPED_TRACE("SLUICE_TEST_SEED=" + std::to_string(seed));
  SeededRandom random(seed);
  Documents documents(random);
  // Each step changes only fields inside `w`, after `w.keep`.
  std::vector<std::string> steps{"{`type`:`add_fields`,`copy`:{`w.c`:`a`}},{`type`:`mask`,`fields`:`w.c`,`pattern`:`.`}",
                                 "{`type`:`update_fields`,`fields`:{`w.s`:`new`}}",
                                 "{`type`:`delete_fields`,`fields`:`w.s`}",
                                 "{`type`:`rename_fields`,`fields`:{`w.s`:`w.r`}}",
                                 "{`type`:`keep_fields`,`fields`:[`w`,`a`,`z`]}",
                                 "{`type`:`flatten`,`field`:`w.o`}",
                                 "{`type`:`cast`,`fields`:{`w.n`:`string`}}",
                                 "{`type`:`timestamp`,`field`:`w.n`,`from`:`unix`,`target`:`w.t`}",
                                 "{`type`:`hash`,`fields`:`w.s`,`secret`:`k`}",
                                 "{`type`:`split`,`field`:`w.l`,`keep_parent`:true}",
                                 "{`type`:`parse_logfmt`,`field`:`w.p`}",
                                 "{`type`:`filter`,`keep`:{`field`:`w.n`,`at_least`:1}}",
                                 jq(".w.j = (.w.n | tonumber + 1) | with_entries(.)")};
  for (std::size_t round = 0; round < steps.size(); ++round) {
    for (std::size_t i = steps.size(); i > 1; --i) std::swap(steps[i - 1], steps[random.below(i)]);
    std::string config = steps[0];
    for (std::size_t i = 1; i <= round; ++i) config += "," + steps[i];
    std::vector<std::pair<std::string, std::string>> untouched(round == 6 ? 600 : 60);
    std::vector<std::string> inputs;
    for (auto& [head, tail] : untouched) {
      head = "{`a`:" + documents.value(3);
      head += ",`w`:{`keep`:" + documents.value(2) + ",";
      tail = "},`z`:" + documents.value(3) + "}";
      inputs.emplace_back(head).append("`s`:`x`,`n`:5,`o`:{`a`:{`b`:1}},`l`:[1],`p`:`k=v`").append(tail);
    }
    const auto outputs = run_batch(*chain_of(config), inputs);
    for (std::size_t i = 0; i < inputs.size(); ++i) {
      ASSERT_TRUE(outputs.at(i).starts_with(untouched[i].first) && outputs[i].ends_with(untouched[i].second)) << config << '\n'
                                                                                                              << inputs[i] << '\n'
                                                                                                              << outputs[i];
    }
  }
}

}  // namespace sluice::transform::test

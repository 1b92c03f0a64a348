// SPDX-License-Identifier: Apache-2.0
#include <random>
#include <sluice/json_document.hpp>

#include "codec/value/json.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

TEST(JsonWriting, EscapesEveryByteAtEveryPosition) {
  for (std::size_t size = 1; size <= 25; ++size) {
    for (std::size_t at = 0; at < size; ++at) {
      for (const char c : {'"', '\\', '\0', '\n', '\x1F', ' ', '!', '#', '\x7F', '\xC3'}) {
        std::string text(size, 'a');
        text[at] = c;
        std::string expected;
        append_json_string(text, expected);
        std::string written;
        ASSERT_TRUE(write_json(Value::string(text), written));
        ASSERT_EQ(written, expected);
      }
    }
  }
}

TEST(JsonWriting, KeepsTheOrderOfShortAndLongTokens) {
  std::mt19937_64 random(test_seed());
  std::string text = "[null";
  for (int item = 0; item < 2000; ++item) {
    const std::size_t size = 1 + (random() % (item % 10 == 0 ? 5000 : 40));
    const std::vector<std::string> kinds{std::string(size, '7'), '"' + std::string(size, 'x') + '"',
                                         R"({"k\n":")" + std::string(size, 'y') + R"(\""})"};
    text += "," + kinds[random() % kinds.size()];
  }
  text += ']';
  Arena arena;
  std::string written = "before";
  ASSERT_TRUE(write_json(parse_json(text, arena).value(), written));
  EXPECT_TRUE(written == "before" + text);
}

}  // namespace
}  // namespace sluice::transform::test

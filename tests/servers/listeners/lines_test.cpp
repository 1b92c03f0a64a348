// SPDX-License-Identifier: Apache-2.0
#include <fmt/ranges.h>

#include "line_session.hpp"
#include "lines_source.hpp"
#include "sender.hpp"

namespace sluice::lines_source {
namespace {

using listeners::Frames;

std::string as_lines(const std::vector<std::string>& rows) {
  return fmt::format("{}\n", fmt::join(rows, "\n"));
}

using Sender = listeners::Sender<LinesSource, as_lines, 20>;
SLUICE_CONFORMANCE(LinesConformance, Sender, testing::SourceSubject, listeners::stateless_cases<Sender>());

TEST(LineSession, SplitsOnlyAtNewlines) {
  const Frames expected{{"a"}, {"3 <1>"}, {"b\rc"}, {.bytes = "01234567", .flags = kTooLong}, {"01234567"}, {"end"}};
  EXPECT_EQ(listeners::frames_of<LineSession>("\xEF\xBB\xBF"
                                              "a\r\n\n3 <1>\nb\rc\n012345678\n01234567\r\nend",
                                              std::size_t{8}, readers::MultilineRule()),
            expected);
}

TEST(LineSession, MarksARecordThatALimitSplits) {
  const readers::MultilineRule rule({.start_pattern = "^E", .continue_pattern = "", .max_lines = 3});
  const Frames expected{{.bytes = "E1\n\na", .flags = kSplit}, {"b"}, {.bytes = "E2\nabc", .flags = kSplit}, {"de"}};
  EXPECT_EQ(listeners::frames_of<LineSession>("E1\n\na\nb\nE2\nabc\nde\n", std::size_t{8}, rule), expected);
}

TEST(LineSession, MarksTheLastLineOfABrokenConnection) {
  LineSession session(8, {});
  Frames found;
  session.feed("a\nb", found);
  session.finish(/*clean=*/false, found);
  EXPECT_EQ(found, (Frames{{"a"}, {.bytes = "b", .flags = kCutOff}}));
}

}  // namespace
}  // namespace sluice::lines_source

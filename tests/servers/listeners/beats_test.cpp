// SPDX-License-Identifier: Apache-2.0
#include "beats_source.hpp"
#include "lumberjack.hpp"
#include "sender.hpp"

namespace sluice::beats_source {
namespace {

std::string number(std::size_t value) {
  return acknowledgement_of(static_cast<std::uint32_t>(value)).substr(2);
}

std::string event(std::size_t sequence, const std::string& json) {
  return "2J" + number(sequence) + number(json.size()) + json;
}

// Windows of four events, each with an empty window after it.
std::string as_windows(const std::vector<std::string>& rows) {
  std::string out;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    out += (i % 4 == 0 ? "2W" + number(4) : "") + event(i % 4 + 1, rows[i]) + (i % 4 == 3 ? "2W" + number(0) : "");
  }
  return out;
}

using Sender = listeners::Sender<BeatsSource, as_windows, 10>;
SLUICE_CONFORMANCE(BeatsConformance, Sender, testing::SourceSubject, listeners::stateless_cases<Sender>());

TEST(Lumberjack, KeepsOnlyCompleteWindows) {
  const std::string events = event(7, "{}") + event(8, "");
  const listeners::Frames expected{{events, "2A" + number(8)}, {"", "2A" + number(0)}};
  const std::string stream = "2W" + number(2) + events + "2W" + number(0) + "2W" + number(2) + event(1, "{}");
  EXPECT_EQ(listeners::frames_of<LumberjackSession>(stream, std::size_t{100}), expected);
}

TEST(Lumberjack, RefusesWhatIsNotTheProtocol) {
  const std::string window = "2W" + number(2);
  for (const std::string& stream :
       {"1W" + number(1), event(1, "{}"), window + window, window + "2C" + number(2) + "xx", window + "2J" + number(1) + number(100),
        window + event(1, std::string(45, ' ')) + event(2, std::string(45, ' '))}) {
    listeners::Frames found;
    EXPECT_THROW(LumberjackSession(100).feed(stream, found), listeners::ProtocolError) << stream;
    EXPECT_TRUE(found.empty());
  }
}

}  // namespace
}  // namespace sluice::beats_source

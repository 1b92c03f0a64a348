// SPDX-License-Identifier: Apache-2.0
#include "core/log/read/segment_reader.hpp"

#include <string>
#include <vector>

#include "core/base/random.hpp"
#include "tests/unit/core/log/log_fixture.hpp"

namespace sluice::test {
namespace {

// A segment of several windows with entries of all sizes, of which one is larger than a window.
class SegmentReaderTest : public LogFixture {
 protected:
  void SetUp() override {
    must_open();
    SeededRandom random(7);
    std::uint64_t left = 4 * log::kReadWindows * log::kReadWindowBytes;
    for (int i = 0; left > 0; ++i) {
      const std::uint64_t bytes = i == 400 ? 2 * log::kReadWindowBytes : random.below(i % 40 == 20 ? 300'000 : 20'000);
      must_append(operation_of(std::string(bytes + 1, 'x')));
      left -= std::min(left, bytes + 1);
    }
  }
  // Ops and positions of the entries, and what ended them.
  std::string walk(bool beside) {
    const auto file = storage_.open(path_of(Op{1}), storage::OpenMode::kRead);
    log::SegmentReader reader(**file, log::kSegmentPageBytes, segment().size());
    if (beside) reader.read_beside();
    std::string out;
    while (true) {
      const auto what = reader.next();
      if (!what) return out + what.error().to_string();
      if (*what == log::SegmentReader::What::kEnd) return out + fmt::format("end at {}", reader.position());
      if (*what == log::SegmentReader::What::kDamage) return out + fmt::format("damage at {}", reader.position());
      out += fmt::format("{} at {}, ", reader.entry().header().op, reader.position());
    }
  }
};
using SegmentReader = SegmentReaderTest;

TEST_F(SegmentReader, FindsTheSameWithAnotherThreadBeside) {
  const std::string alone = walk(false);
  EXPECT_NE(alone.find(fmt::format("end at {}", segment().size())), std::string::npos);
  EXPECT_EQ(walk(true), alone);
}

TEST_F(SegmentReader, StopsAtDamageWithAnotherThreadBeside) {
  segment()[segment().size() / 3] ^= std::byte{1};
  const std::string alone = walk(false);
  EXPECT_NE(alone.find("damage at"), std::string::npos);
  EXPECT_EQ(walk(true), alone);
}

TEST_F(SegmentReader, StopsWhereTheFileIsCutShort) {
  const std::uint64_t size = segment().size();
  const auto file = storage_.open(path_of(Op{1}), storage::OpenMode::kRead);
  segment().resize(size - 10);
  log::SegmentReader reader(**file, log::kSegmentPageBytes, size);
  reader.read_beside();
  auto what = reader.next();
  while (what && *what == log::SegmentReader::What::kEntry) what = reader.next();
  ASSERT_TRUE(what.has_value());
  EXPECT_EQ(*what, log::SegmentReader::What::kDamage);
}

TEST_F(SegmentReader, ReadsAllEntriesBeforeALostSector) {
  const std::string all = walk(false);
  storage_.lost_byte = {path_of(Op{1}), segment().size() / 2};
  const std::string alone = walk(false);
  const std::size_t whole = alone.find("read ");
  ASSERT_NE(whole, std::string::npos) << alone;
  EXPECT_EQ(alone.substr(0, whole), all.substr(0, whole));
  const std::size_t behind = all.find(" at ", all.find(',', whole));
  EXPECT_GT(std::stoull(all.substr(behind + 4)), segment().size() / 2) << "the next one has the sector";
  EXPECT_EQ(walk(true), alone);
}

TEST_F(SegmentReader, TellsOfAFailedReadOfTheOtherThread) {
  storage_.read_error = EIO;
  const std::string outcome = walk(true);
  EXPECT_NE(outcome.find("base.io"), std::string::npos) << outcome;
}

}  // namespace
}  // namespace sluice::test

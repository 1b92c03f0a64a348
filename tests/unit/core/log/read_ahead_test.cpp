// SPDX-License-Identifier: Apache-2.0
// A sequential reader finds the next entries read before he asks for them.
#include <deque>

#include "core/log/read/read_ahead.hpp"
#include "tests/unit/core/log/log_fixture.hpp"

namespace sluice::test {
namespace {

constexpr std::size_t kPayloadBytes = 400'000;  // two entries make a piece

class ReadAheadTest : public LogFixture {
 protected:
  void SetUp() override {
    must_open(reading_ahead());
    append_letters("abcdefghij");
  }
  log::LogOptions reading_ahead() {
    auto with = options();
    with.hot_bytes = 0;
    with.replicated = true;
    with.clock = &clock_;
    with.read_ahead = budget_;
    with.after = [this](std::chrono::nanoseconds, std::move_only_function<void()> task) { timers_.push_back(std::move(task)); };
    return with;
  }
  void append_letters(const std::string& letters) {
    for (const char letter : letters) must_append(batch_of(1, std::string(kPayloadBytes, letter)));
  }
  // The next poll of the reader, without the work of any other thread: none if it has no answer yet.
  std::optional<std::string> poll_at_once(std::uint64_t bytes_max = 1u << 20) {
    std::optional<std::string> letters;
    log_->read({next_, log_->acknowledged_op(), bytes_max, cursor_}, [&](Result<log::ReadResult> result) {
      letters.emplace();
      if (!result) return error_ = result.error().to_string(), void();
      for (const entry::SharedEntry& shared : result->entries) *letters += letter_of(shared);
      next_ = result->cursor.offset;
      cursor_ = result->cursor;
    });
    if (!letters) queue_.run_all();
    return letters;
  }
  // The same, however long it takes.
  std::string poll(std::uint64_t bytes_max = 1u << 20) {
    const auto result = read(next_, bytes_max, cursor_);
    if (!result) return error_ = result.error().to_string(), "";
    std::string letters;
    for (const entry::SharedEntry& shared : result->entries) letters += letter_of(shared);
    next_ = result->cursor.offset;
    cursor_ = result->cursor;
    return letters;
  }
  // Everything up to the end or to an error.
  std::string poll_all(std::uint64_t bytes_max = 1u << 20) {
    std::string all;
    for (std::string letters = poll(bytes_max); !letters.empty(); letters = poll(bytes_max)) all += letters;
    return all;
  }
  static char letter_of(const entry::SharedEntry& shared) {
    if (shared.header().kind != entry::EntryKind::kMessages) return '-';
    return as_text(*(*entry::BatchView::parse(shared.view)->begin()).record.payload).front();
  }

  std::shared_ptr<log::ReadAheadBudget> budget_ = std::make_shared<log::ReadAheadBudget>();
  std::deque<std::move_only_function<void()>> timers_;
  Offset next_{0};
  std::optional<log::ReadCursor> cursor_;
  std::string error_;
};
using ReadAhead = ReadAheadTest;

TEST_F(ReadAhead, AnswersWhoGoesOnWithinTheCall) {
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(budget_->left(), log::kAheadNodeBytes) << "one poll says nothing of the next one";
  EXPECT_EQ(poll(), "bc");
  EXPECT_EQ(poll_at_once(), "de");
  EXPECT_LT(budget_->left(), log::kAheadNodeBytes);
}

TEST_F(ReadAhead, LeavesNothingOutWhateverIsAskedFor) {
  for (const std::uint64_t bytes_max : {1ULL, 500'000ULL, 900'000ULL, 1ULL << 20, 4ULL << 20}) {
    next_ = Offset{0};
    cursor_.reset();
    EXPECT_EQ(poll_all(bytes_max), "abcdefghij") << bytes_max;
  }
}

// The index says where a piece begins and ends, and may be wrong when the segment is not.
TEST_F(ReadAhead, LeavesNothingOutWhateverTheIndexSays) {
  auto with = reading_ahead();
  with.segment_bytes = 10 * kPayloadBytes;
  must_open(with);
  append_letters("klm");  // in a second segment
  for (std::size_t entry = 0; entry < 10; ++entry) {
    for (const std::size_t field : {0U, 8U, 24U}) {  // op, offset, position
      must_open(with);
      ByteVector& index = storage_.bytes(index_path_of(Op{1}));
      const ByteVector right = index;
      index[entry * log::kIndexEntryBytes + field] ^= std::byte{1};
      next_ = Offset{0};
      cursor_.reset();
      EXPECT_EQ(poll_all(), "abcdefghijklm") << "entry " << entry << ", byte " << field;
      storage_.bytes(index_path_of(Op{1})) = right;
    }
  }
}

TEST_F(ReadAhead, GoesOnWithWhatIsAppendedMeanwhile) {
  EXPECT_EQ(poll_all(), "abcdefghij");
  append_letters("klmnop");
  EXPECT_EQ(poll_all(), "klmnop");
  EXPECT_EQ(error_, "");
}

TEST_F(ReadAhead, PassesNoDamage) {
  const std::uint64_t entry_bytes = (segment().size() - log::kSegmentPageBytes) / 10;
  const std::uint64_t position = log::kSegmentPageBytes + 4 * entry_bytes;  // of e, behind d in its piece
  segment()[position + 1000] ^= std::byte{1};
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(poll_all(), "bcd");
  EXPECT_NE(error_.find("position=" + std::to_string(position)), std::string::npos) << error_;
  EXPECT_EQ(poll_all(), "") << "nor the next time";
}

TEST_F(ReadAhead, PassesNoDamagedEntryWithoutOffsetsEither) {
  const std::uint64_t position = segment().size();
  must_append(operation_of(std::string(100'000, 'o')));
  append_letters("klmnop");
  segment()[position + 20] ^= std::byte{1};
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(poll_all(), "bcdefghij");
  EXPECT_NE(error_.find("position=" + std::to_string(position)), std::string::npos) << error_;
}

TEST_F(ReadAhead, EndsWithATruncation) {
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(poll(), "bc");
  const auto kept = read(Offset{2}, 1);
  ASSERT_TRUE(kept.has_value());
  std::optional<Result<void>> truncated;
  log_->truncate(Op{3}, kept->entries.front().header().identity, [&](Result<void> outcome) { truncated = std::move(outcome); });
  queue_.run_all();
  ASSERT_TRUE(truncated && truncated->has_value());
  append_letters("xyz");
  EXPECT_EQ(poll_all(), "xyz");
}

TEST_F(ReadAhead, GivesTheMemoryBackWhenNobodyComes) {
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(poll(), "bc");
  ASSERT_EQ(timers_.size(), 1U);
  timers_[0]();
  ASSERT_EQ(timers_.size(), 2U) << "the reader was here just now";
  clock_.advance(2 * log::kAheadIdle);
  timers_[1]();
  EXPECT_EQ(budget_->left(), log::kAheadNodeBytes);
  EXPECT_EQ(timers_.size(), 2U);
  EXPECT_EQ(poll(), "de") << "and he may come late";
}

TEST_F(ReadAhead, GivesTheMemoryBackOfWhoWaitedWhileAnotherCameToHisPlace) {
  append_letters("klmnopqrst");
  next_ = Offset{2};
  EXPECT_EQ(poll(1), "c");
  clock_.advance(std::chrono::milliseconds{1});
  next_ = Offset{0};
  cursor_.reset();
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(poll(1), "b");
  int answers = 0;
  const auto count = [&](const Result<log::ReadResult>&) { ++answers; };
  log_->read({Offset{3}, log_->acknowledged_op(), 1, std::nullopt}, count);  // waits for its piece
  log_->read({Offset{2}, log_->acknowledged_op(), 1, std::nullopt}, count);  // of the other one, who is at offset 3 now
  queue_.run_all();
  EXPECT_EQ(answers, 2);
  clock_.advance(2 * log::kAheadIdle);
  while (!timers_.empty()) {
    auto task = std::move(timers_.front());
    timers_.pop_front();
    task();
    queue_.run_all();
    clock_.advance(2 * log::kAheadIdle);
  }
  EXPECT_EQ(budget_->left(), log::kAheadNodeBytes);
}

TEST_F(ReadAhead, ServesReadersAtDifferentPlaces) {
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(poll(), "bc");
  const Offset first = std::exchange(next_, Offset{0});
  cursor_.reset();
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(poll(), "bc") << "the other one is at the same place";
  EXPECT_EQ(poll(), "de");
  next_ = first;
  EXPECT_EQ(poll_all(), "defghij");
}

TEST_F(ReadAhead, ReadsWithoutRoomAsBefore) {
  ASSERT_TRUE(budget_->take(log::kAheadNodeBytes - 1000));
  EXPECT_EQ(poll(1), "a");
  EXPECT_EQ(poll_all(), "bcdefghij");
  EXPECT_EQ(budget_->left(), 1000U);
}

}  // namespace
}  // namespace sluice::test

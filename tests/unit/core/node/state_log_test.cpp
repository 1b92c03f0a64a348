// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/state_log.hpp"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <thread>

#include <gmock/gmock.h>

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "core/log/errc.hpp"
#include "core/node/errc.hpp"
#include "core/node/replication/state_writer.hpp"
#include "tests/unit/core/hex_dump.hpp"
#include "tests/unit/core/node/host_fixture.hpp"

namespace sluice::node {
namespace {

using test::Change;
using test::MemoryStorage;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr GroupDirectory kGroup{GroupId(3), Incarnation(7)};
constexpr GroupDirectory kOther{GroupId(4), Incarnation(7)};
constexpr const char* kPath = "/data/states";
constexpr std::size_t kPageBytes = 512;

vsr::StateRecord state_of(std::uint32_t view) {
  return {.view = View(view), .log_view = View(view), .commit = Op(view), .doubtful_to = {}, .headers = {}, .installing = {}};
}

class StateLogTest : public HostFixture {
 protected:
  void open(std::uint64_t compact_bytes = kStateLogCompactBytes) {
    log_.reset();
    auto opened = StateLog::open(storage_, "/data", compact_bytes);
    ASSERT_TRUE(opened.has_value()) << opened.error().to_string();
    log_ = *std::move(opened);
  }
  Result<void> append(GroupDirectory group, std::uint32_t view) {
    const std::vector<StateLog::Record> records{{group, vsr::encode_state(group.group, group.incarnation, state_of(view))}};
    return log_->append(records);
  }
  [[nodiscard]] std::uint32_t view_of(GroupDirectory group) const {
    const auto found = log_->find(group);
    return found ? found->view.value() : 0;
  }
  [[nodiscard]] ByteVector& bytes() { return storage_.files().at(kPath)->bytes; }

  std::unique_ptr<StateLog> log_;
};

TEST_F(StateLogTest, KeepsTheNewestRecordOfEachGroup) {
  open();
  EXPECT_FALSE(log_->find(kGroup).has_value());
  ASSERT_TRUE(append(kGroup, 1).has_value());
  ASSERT_TRUE(append(kOther, 5).has_value());
  ASSERT_TRUE(append(kGroup, 2).has_value());
  EXPECT_EQ(view_of(kGroup), 2U);
  open();
  EXPECT_EQ(view_of(kGroup), 2U);
  EXPECT_EQ(view_of(kOther), 5U);
}

TEST_F(StateLogTest, StopsAtARecordThatWasNeverWhole) {
  open();
  ASSERT_TRUE(append(kGroup, 1).has_value());
  const ByteVector whole = bytes();
  ASSERT_TRUE(append(kGroup, 2).has_value());
  const ByteVector with_second = bytes();
  for (std::size_t kept = whole.size(); kept < with_second.size(); ++kept) {
    bytes() = with_second;
    std::ranges::copy(Bytes(whole).first(kPageBytes), bytes().begin());  // nothing says that the second was durable
    bytes().resize(kept);
    open();
    EXPECT_EQ(view_of(kGroup), 1U) << kept;
    EXPECT_EQ(bytes().size(), whole.size()) << "what is left of it would look like newer records behind a shorter one";
  }
}

TEST_F(StateLogTest, RefusesDamageToWhatWasDurable) {
  open();
  ASSERT_TRUE(append(kGroup, 1).has_value());
  ASSERT_TRUE(append(kGroup, 2).has_value());
  const ByteVector good = bytes();
  for (std::size_t at = 0; at < good.size(); at = at == 63 ? kPageBytes : at + 1) {
    bytes()[at] ^= std::byte{1};
    const auto opened = StateLog::open(storage_, "/data");
    ASSERT_FALSE(opened.has_value()) << at;
    EXPECT_TRUE(opened.error().is(Errc::kDamagedDirectory)) << opened.error().to_string();
    EXPECT_THAT(opened.error().message(), HasSubstr("move the file away"));
    bytes() = good;
  }
  bytes().resize(good.size() - 1);
  EXPECT_FALSE(StateLog::open(storage_, "/data").has_value());
}

TEST_F(StateLogTest, OfANewerFormatIsNotRead) {
  open();
  ASSERT_TRUE(append(kGroup, 1).has_value());
  bytes()[8] = std::byte{2};
  store_le(bytes().data() + 56, xxh3_64(Bytes(bytes()).first(56)));
  const auto opened = StateLog::open(storage_, "/data");
  ASSERT_FALSE(opened.has_value());
  EXPECT_TRUE(opened.error().is(Errc::kNewerFormat)) << opened.error().to_string();
}

TEST_F(StateLogTest, IsWrittenAnewWhenMostOfItIsOld) {
  open(2000);
  std::size_t longest = 0;
  for (std::uint32_t view = 1; view <= 200; ++view) {
    ASSERT_TRUE(append(view % 2 == 0 ? kGroup : kOther, view).has_value());
    if (view == 100) log_->forget(kOther);
    longest = std::max(longest, bytes().size());
  }
  EXPECT_LT(longest, 4000U);
  EXPECT_EQ(view_of(kGroup), 200U);
  log_->keep_only({kOther});
  EXPECT_FALSE(log_->find(kGroup).has_value());
  open();
  EXPECT_EQ(view_of(kGroup), 200U);
  EXPECT_EQ(view_of(kOther), 199U);
}

TEST_F(StateLogTest, GoesOnWithoutRoomForANewOne) {
  open(600);
  std::uint32_t view = 1;
  ASSERT_TRUE(append(kGroup, view).has_value());
  for (std::size_t before = 0; bytes().size() > before;) {
    before = bytes().size();
    storage_.fault = MemoryStorage::Fault{Change::kWrite, 3, ENOSPC};  // the record, the page, the new file
    ASSERT_TRUE(append(kGroup, ++view).has_value());
    if (storage_.fault_path.ends_with(storage::kStagingSuffix)) break;
  }
  EXPECT_TRUE(storage_.fault_path.ends_with(storage::kStagingSuffix)) << storage_.fault_path;
  storage_.fault.reset();
  while (view < 99) ASSERT_TRUE(append(kGroup, ++view).has_value());
  open();
  EXPECT_EQ(view_of(kGroup), 99U);
}

TEST_F(StateLogTest, DoesNotGrowFromStartToStart) {
  std::size_t longest = 0;
  for (std::uint32_t start = 1; start <= 50; ++start) {
    open(2000);
    log_->keep_only({kOther});
    ASSERT_TRUE(append({GroupId(100 + start), Incarnation(start)}, start).has_value());  // gone before the next start
    ASSERT_TRUE(append(kOther, start).has_value());
    longest = std::max(longest, bytes().size());
  }
  EXPECT_LT(longest, 4000U);
  open();
  for (std::uint32_t start = 1; start <= 50; ++start) {
    open();
    ASSERT_TRUE(append(kOther, start).has_value());
    EXPECT_LT(bytes().size(), 4000U) << "a start after which little is written";
  }
}

TEST_F(StateLogTest, WithoutRoomForANewOneAStartWritesTheOldOneOnceMore) {
  open();
  ASSERT_TRUE(append(kGroup, 1).has_value());
  const ByteVector whole = bytes();
  ASSERT_TRUE(append(kGroup, 2).has_value());
  std::ranges::copy(Bytes(whole).first(kPageBytes), bytes().begin());
  bytes().pop_back();
  const std::uint64_t writes = storage_.changes_of(kPath);
  const std::uint64_t syncs = storage_.syncs;
  storage_.fault = MemoryStorage::Fault{Change::kWrite, 1, ENOSPC};
  open();
  EXPECT_TRUE(storage_.fault_path.ends_with(storage::kStagingSuffix)) << storage_.fault_path;
  EXPECT_EQ(view_of(kGroup), 1U);
  EXPECT_EQ(bytes(), whole);
  EXPECT_GT(storage_.changes_of(kPath), writes);
  EXPECT_GT(storage_.syncs, syncs);
  ASSERT_TRUE(append(kGroup, 3).has_value());
  open();
  EXPECT_EQ(view_of(kGroup), 3U);
}

// Also if it says that there was no room: whoever takes that for a full disk would try again for ever.
TEST_F(StateLogTest, TakesNothingAfterAFailedSync) {
  for (const int error_number : {EIO, ENOSPC}) {
    open();
    ASSERT_TRUE(append(kGroup, 1).has_value());
    storage_.fault = MemoryStorage::Fault{Change::kSync, 1, error_number};
    const auto failed = append(kGroup, 2);
    ASSERT_FALSE(failed.has_value());
    EXPECT_TRUE(failed.error().is(sluice::Errc::kIo)) << failed.error().to_string();
    const auto later = append(kOther, 1);
    ASSERT_FALSE(later.has_value()) << "nothing is known of the file any more";
    EXPECT_TRUE(later.error().is(sluice::Errc::kIo)) << later.error().to_string();
  }
}

TEST_F(StateLogTest, GoesOnOnceThereIsRoomWhateverMetTheFullDisk) {
  open(600);
  ASSERT_TRUE(append(kGroup, 1).has_value());
  for (const Change change : {Change::kTruncate, Change::kRename}) {
    storage_.fault = MemoryStorage::Fault{Change::kWrite, 1, ENOSPC};
    EXPECT_TRUE(append(kGroup, 2).error().is(sluice::Errc::kNoSpace));
    storage_.fault = MemoryStorage::Fault{change, 1, ENOSPC};
    for (std::uint32_t view = 2; storage_.fault && view < 99; ++view) (void)append(kOther, view);
    ASSERT_FALSE(storage_.fault.has_value());
    const auto later = append(kGroup, 3);
    ASSERT_TRUE(later.has_value()) << later.error().to_string();
  }
  open();
  EXPECT_EQ(view_of(kGroup), 3U);
}

TEST_F(StateLogTest, OneSyncServesAllWhoWaitForTheFile) {
  open(1U << 30);
  ASSERT_TRUE(append({GroupId(0), Incarnation(0)}, 1).has_value());
  const std::uint64_t before = storage_.syncs;
  constexpr std::uint32_t kAppends = 100;
  std::uint64_t appends = 0;
  // Who waits for whom is for the system to say.
  for (int round = 0; round < 1000 && storage_.syncs - before == appends; ++round) {
    std::vector<std::jthread> callers;
    for (std::uint32_t group = 1; group <= 4; ++group) {
      callers.emplace_back([this, group] {
        for (std::uint32_t view = 1; view <= kAppends; ++view) EXPECT_TRUE(append({GroupId(group), Incarnation(1)}, view).has_value());
      });
    }
    appends += callers.size() * kAppends;
  }
  EXPECT_LT(storage_.syncs - before, appends);
  open();
  for (std::uint32_t group = 1; group <= 4; ++group) EXPECT_EQ(view_of({GroupId(group), Incarnation(1)}), kAppends);
}

class StateWriterTest : public StateLogTest {
 protected:
  void SetUp() override {
    open();
    ASSERT_TRUE(append({GroupId(0), Incarnation(0)}, 1).has_value());
    writer_.emplace(*log_, queue_, [this](std::chrono::nanoseconds, std::move_only_function<void()> task) { later_ = std::move(task); });
  }
  void write(GroupDirectory group, std::uint32_t view) {
    writer_->write(group, state_of(view), [this, view](const Result<void>& outcome) {
      if (outcome) durable_.push_back(view);
      if (!outcome) refused_.push_back(outcome.error());
    });
  }

  std::optional<StateWriter> writer_;
  std::move_only_function<void()> later_;
  std::vector<std::uint32_t> durable_;
  std::vector<Error> refused_;
};

TEST_F(StateWriterTest, SyncsOnceForAllThatComeDuringAWrite) {
  const std::uint64_t before = storage_.syncs;
  for (std::uint32_t view = 1; view <= 100; ++view) write({GroupId(view), Incarnation(1)}, view);
  EXPECT_TRUE(durable_.empty());
  queue_.run_all();
  EXPECT_EQ(durable_.size(), 100U);
  EXPECT_EQ(storage_.syncs - before, 2U);
}

TEST_F(StateWriterTest, WaitsForRoomUnlessItsGroupLeaves) {
  storage_.fault = MemoryStorage::Fault{Change::kWrite, 1, ENOSPC};
  write(kGroup, 1);
  write(kOther, 2);
  queue_.run_all();
  EXPECT_TRUE(durable_.empty());
  ASSERT_TRUE(writer_->full().has_value());
  EXPECT_TRUE(writer_->full()->is(log::Errc::kStorageFull));
  writer_->stop_waiting_for_room(kOther);
  ASSERT_EQ(refused_.size(), 1U);
  EXPECT_TRUE(refused_.front().is(log::Errc::kStorageFull));
  later_();
  queue_.run_all();
  EXPECT_FALSE(writer_->full().has_value());
  EXPECT_THAT(durable_, ElementsAre(1));
  open();
  EXPECT_EQ(view_of(kGroup), 1U);
}

TEST_F(StateWriterTest, OfRecordsThatWaitedOnlyTheNewestOfAGroupIsWritten) {
  const std::size_t before = bytes().size();
  write(kGroup, 1);
  queue_.run_all();
  const std::size_t record_bytes = bytes().size() - before;
  storage_.fault = MemoryStorage::Fault{Change::kWrite, 1, ENOSPC};
  for (std::uint32_t view = 2; view <= 9; ++view) write(kGroup, view);
  queue_.run_all();
  for (std::uint32_t view = 10; view <= 60; ++view) write(kGroup, view);
  const std::size_t full = bytes().size();
  later_();
  queue_.run_all();
  EXPECT_EQ(durable_.size(), 60U);
  EXPECT_TRUE(std::ranges::is_sorted(durable_)) << "all who wait are told, in their order";
  EXPECT_LE(bytes().size(), full + 2 * record_bytes);
  EXPECT_EQ(view_of(kGroup), 60U);
}

TEST_F(StateLogTest, TheReferenceShowsTheBytesThatAreWritten) {
  const std::vector<vsr::Header> headers{{.op = Op(42), .view = View(5), .id = {0xcccc, 0xdddd}, .parent = {0xaaaa, 0xbbbb}}};
  const vsr::StateRecord record{
      .view = View(6), .log_view = View(6), .commit = Op(42), .doubtful_to = {}, .headers = headers, .installing = {}};
  open();
  const std::vector<StateLog::Record> records{{kGroup, vsr::encode_state(kGroup.group, kGroup.incarnation, record)}};
  ASSERT_TRUE(log_->append(records).has_value());
  std::ostringstream page;
  page << std::ifstream(SLUICE_DATA_DIRECTORY_PAGE).rdbuf();
  for (const std::string& dump : {test::hex_dump(Bytes(bytes()).first(64)), test::hex_dump(Bytes(bytes()).subspan(kPageBytes))})
    EXPECT_NE(page.str().find(dump), std::string::npos) << dump;
}

}  // namespace
}  // namespace sluice::node

// SPDX-License-Identifier: Apache-2.0
// The checkpoint of another replica takes the place of a log, and a fault meets each step of it.
#include <algorithm>
#include <functional>
#include <set>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "core/base/checksum.hpp"
#include "core/log/format/chain.hpp"
#include "core/log/format/segment_page.hpp"
#include "core/log/repair/install.hpp"
#include "tests/simulation/log/log_simulation.hpp"

namespace sluice::sim {
namespace {

constexpr std::string_view kDirectory = "/data/partition/";

// What another replica has: a checkpoint within a segment, and what follows it, into the next segment.
struct Donor {
  log::Checkpoint checkpoint;
  std::vector<entry::SharedEntry> next;

  [[nodiscard]] log::LogHead head() const { return {checkpoint.op, checkpoint.id, checkpoint.next_offset, checkpoint.last_timestamp}; }
};

// What it takes the place of.
struct OldLog {
  std::string name;
  FileTree files;
  log::LogHead head;
  std::uint64_t epoch = 0;
  std::optional<log::Witness> witness;
  std::set<std::string> evidence;  // segments that must not be lost
  log::ReplacedLog known = log::ReplacedLog::kServed;
};

// What a fault made of an installation.
struct Attempt {
  Wreck wreck;
  bool succeeded = false;
};

class EveryStepOfAnInstallation : public LogSimulation {
 protected:
  void prepare(LogWorld& world) override { world.replicate(); }

  // Segments of two entries, a checkpoint, and a truncation, which begins an epoch.
  void scenario(LogWorld& world, Mode mode) override {
    for (int i = 1; i <= 9; ++i) {
      world.append(900, mode == Mode::kEachSynced);
      world.run();
      if (i == 8) {
        world.truncate(Op{7});
      } else {
        world.commit();
        if (i == 4) world.checkpoint();
      }
      world.run();
    }
  }

  static std::optional<ByteVector> file_of(LogWorld& world, std::string_view name) { return world.machine().buffered(path_of(name)); }

  static Donor donor_at(Op op) {
    LogWorld world;
    Donor out;
    EXPECT_TRUE(world.open().has_value());
    const auto add = [&](std::size_t bytes) {
      world.append(bytes, true);
      world.run();
    };
    while (world.log().head().op < op) add(20);
    world.checkpoint();
    world.run();
    out.checkpoint = log::decode_checkpoint(*file_of(world, log::kCheckpointName)).value();
    const std::size_t complete = world.log().sealed_segments().size();
    while (world.log().sealed_segments().size() == complete) add(300);
    for (Op from = op.next(); from <= world.log().head().op; from = out.next.back().header().op.next()) {
      // Of one segment each.
      world.log().read_ops(from, world.log().head().op, 1u << 20, [&](const Result<std::vector<entry::SharedEntry>>& found) {
        out.next.insert(out.next.end(), found->begin(), found->end());
      });
      world.run();
    }
    EXPECT_FALSE(out.next.front().header().has(entry::flag::kFirstOfSegment));
    EXPECT_TRUE(out.next.back().header().has(entry::flag::kFirstOfSegment));
    return out;
  }

  OldLog old_log(Mode mode) {
    LogWorld world;
    prepare(world);
    EXPECT_TRUE(world.open().has_value());
    scenario(world, mode);
    OldLog out{"a log", {}, world.log().head(), world.log().epoch(), world.promises().witness, {}, log::ReplacedLog::kServed};
    EXPECT_EQ(out.epoch, 1U);
    world.log().close([](Result<void> closed) { EXPECT_TRUE(closed.has_value()); });
    world.run();
    world.die();
    out.files = world.machine().snapshot();
    return out;
  }

  static OldLog no_log() {
    return {"nothing", LogWorld().machine().snapshot(), log::empty_head(GroupId{7}, Incarnation{3}), 0, {}, {}, log::ReplacedLog::kUnknown};
  }

  // Damaged where it was complete. No start has seen that yet; or one has and refused it, for with others it goes on without entries only.
  OldLog damaged_log(bool is_refused) {
    LogWorld world;
    prepare(world);
    OldLog out = old_log(Mode::kEachSynced);
    out.name = is_refused ? "a refused log" : "a damaged log";
    out.known = log::ReplacedLog::kUnknown;
    world.machine().restore(out.files);
    world.machine().flip_bit(path_of(log::segment_name(Op{1})), is_refused ? 40 : 5000);
    if (is_refused) EXPECT_FALSE(world.open().has_value());
    out.files = world.machine().snapshot();
    add_evidence(world, out);
    return out;
  }

  static std::string path_of(std::string_view name) { return fmt::format("{}{}", kDirectory, name); }
  static void add_evidence(LogWorld& world, OldLog& old) {
    for (const std::uint64_t first_op : {1, 3, 5, 7}) old.evidence.insert(text_of(world, log::segment_name(Op{first_op})));
  }

  static std::string text_of(LogWorld& world, std::string_view name) {
    return std::string(as_text(file_of(world, name).value_or(ByteVector())));
  }

  static Result<void> install(LogWorld& world, const Donor& donor, log::ReplacedLog known) {
    return log::install_checkpoint(world.machine().process(), world.options(), donor.checkpoint, known);
  }

  // A start without another installation. After one that succeeded it serves the new log; else that, or the old one, or none.
  static std::string judge_start(LogWorld& world, const OldLog& old, const Donor& donor, bool succeeded) {
    const auto opened = world.open();
    if (!opened) return log::is_refusal(opened.error()) && !succeeded ? "" : "not installed again: " + opened.error().to_string();
    const log::LogHead head = world.log().head();
    world.run();
    world.die();
    const bool may_be_old = head == old.head && !succeeded;
    return may_be_old || head == donor.head() ? "" : fmt::format("a log that ends at op {} is served", head.op);
  }

  // It is done again, as the record of the replica says; then the log is the other replica's.
  static std::string judge(LogWorld& world, const OldLog& old, const Donor& donor, bool with_witness) {
    if (const auto installed = install(world, donor, old.known); !installed) return "again: " + installed.error().to_string();
    if (const auto opened = world.open(with_witness ? old.witness : std::nullopt); !opened) return opened.error().to_string();
    if (world.log().head() != donor.head()) return fmt::format("the log ends at op {}", world.log().head().op);
    if (!world.report().clean || world.log().mint_from()) return "it is in doubt";
    if (world.log().checkpoint_op() != donor.checkpoint.op || world.log().first_offset() != donor.checkpoint.next_offset)
      return "it does not begin behind the checkpoint";
    if (file_of(world, log::kCheckpointName) != log::encode_checkpoint(donor.checkpoint)) return "the checkpoint is another one";
    const std::uint64_t epoch = world.log().epoch();
    if (epoch <= old.epoch) return fmt::format("epoch {} after epoch {}", epoch, old.epoch);
    bool taken = false;
    world.log().append(donor.next, [&](Result<void> outcome) { taken = outcome.has_value(); });
    world.run();
    if (!taken) return "what follows is not taken";
    world.die();
    world.machine().power_loss(PowerLoss::kNothing);
    if (const auto opened = world.open(); !opened) return "at the second start: " + opened.error().to_string();
    const log::LogHead end = log::head_after(donor.next.back().header());
    if (world.report().entries != donor.next.size() || world.log().epoch() != epoch) return "the second start finds another log";
    if (world.log().head().op < end.op) return "what followed is lost";
    world.die();
    std::set<std::string> found;
    for (const std::string& name : *world.machine().process().list("/data/partition")) found.insert(text_of(world, name));
    return std::ranges::includes(found, old.evidence) ? "" : "a segment that was refused is gone";
  }

  void must_be_installed(const SimOptions& options, const Attempt& attempt, OldLog old, const Donor& donor,
                         const std::vector<Aftermath>& aftermaths) {
    const Wreck& wreck = attempt.wreck;
    const log::ReplacedLog known = old.known;
    LogWorld world(options);
    prepare(world);
    for (const Aftermath& aftermath : aftermaths) {
      world.machine().restore(wreck.files);
      aftermath.happen(world.machine());
      const bool is_opened_before = ++points_ % 2 == 0 || attempt.succeeded;
      // A process that only goes on with it may not know any more what the log was.
      old.known = points_ % 4 < 2 ? known : log::ReplacedLog::kUnknown;
      std::string problem = is_opened_before ? judge_start(world, old, donor, attempt.succeeded) : "";
      if (problem.empty()) problem = judge(world, old, donor, aftermath.with_witness);
      ASSERT_EQ(problem, "") << old.name << ", " << aftermath.name << " after " << wreck.fault << "\n"
                             << world.machine().plan().trace_text();
      world.machine().plan().restart();
    }
  }

  // A fault at each operation. `fault_at` makes it.
  template <typename FaultAt>
  void install_everywhere(const SimOptions& options, const OldLog& old, const Donor& donor, const std::vector<Aftermath>& aftermaths,
                          const FaultAt& fault_at) {
    LogWorld world(options);
    prepare(world);
    bool met = true;
    for (std::uint64_t at = 1; met; ++at) {
      for (const FaultPoint point : points_at(at, Mode::kEachSynced)) {
        world.machine().restore(old.files);
        world.machine().plan().restart();
        world.machine().plan().add(fault_at(at, point));
        const bool succeeded = install(world, donor, old.known).has_value();
        const auto& trace = world.machine().plan().trace();
        const auto operation = std::ranges::find_if(trace, [](const Operation& one) { return !one.fault.empty(); });
        met = operation != trace.end();
        if (!met) break;
        const Attempt attempt{{world.machine().snapshot(), {}, to_string(*operation)}, succeeded};
        ASSERT_NO_FATAL_FAILURE(must_be_installed(options, attempt, old, donor, aftermaths));
      }
    }
  }

  // Behind the checkpoint; beyond it, with a segment of the name that the new one gets; none; one that may not be lost.
  void for_each_old_log(const std::function<void(const OldLog&, const Donor&)>& use) {
    use(old_log(Mode::kEachSynced), donor_at(Op{16}));
    use(old_log(Mode::kFromTheCache), donor_at(Op{4}));
    use(no_log(), donor_at(Op{5}));
    use(damaged_log(true), donor_at(Op{4}));
    use(damaged_log(false), donor_at(Op{4}));
  }

  // The first bytes of a file, with a version that this release does not know and the right checksum behind `covered`.
  static void change_version(LogWorld& world, std::string_view name, std::uint32_t version, std::optional<std::size_t> covered) {
    ByteVector bytes = *file_of(world, name);
    const std::size_t end = covered.value_or(bytes.size() - 16);
    store_le(bytes.data() + 8, version);
    const U128 checksum = xxh3_128(Bytes(bytes).first(end));
    store_le(bytes.data() + end, checksum.low);
    store_le(bytes.data() + end + 8, checksum.high);
    const auto file = world.machine().process().open(path_of(name), storage::OpenMode::kReadWrite);
    ASSERT_TRUE(file.has_value() && (*file)->write(0, bytes).has_value());
  }
  // The code of the refusal; nothing has changed.
  static std::string refusal_of(LogWorld& world, const Donor& donor, log::ReplacedLog known) {
    const std::string before = world.machine().dump();
    const auto installed = install(world, donor, known);
    EXPECT_EQ(world.machine().dump(), before);
    return installed ? "installed" : std::string(installed.error().code());
  }
};

TEST_F(EveryStepOfAnInstallation, LeavesAnEmptyLogBehindTheCheckpoint) {
  for_each_old_log([&](const OldLog& old, const Donor& donor) {
    LogWorld world;
    prepare(world);
    world.machine().restore(old.files);
    ASSERT_TRUE(install(world, donor, old.known).has_value()) << old.name;
    world.machine().power_loss(PowerLoss::kNothing);
    EXPECT_EQ(judge_start(world, old, donor, true), "") << old.name;
    EXPECT_EQ(judge(world, old, donor, true), "") << old.name;
  });
}

TEST_F(EveryStepOfAnInstallation, MayMeetACrash) {
  for (const SimOptions& options : {kExt4, SimOptions{}}) {
    for_each_old_log([&](const OldLog& old, const Donor& donor) {
      install_everywhere(options, old, donor, process_crash_and(power_losses(1)),
                         [](std::uint64_t at, FaultPoint point) { return Fault::crash(at, point); });
    });
  }
  expect_points(3500);
}

TEST_F(EveryStepOfAnInstallation, MayMeetAnError) {
  std::vector<Aftermath> aftermaths = power_losses(1);
  aftermaths.push_back({"nothing", [](SimStorage&) {}, false, true});
  for (const int error_number : {EIO, ENOSPC}) {
    for_each_old_log([&](const OldLog& old, const Donor& donor) {
      install_everywhere(kExt4, old, donor, aftermaths,
                         [&](std::uint64_t at, FaultPoint point) { return Fault::error(at, error_number, point); });
    });
  }
  expect_points(3000);
}

// What is written at the start may be all that a full disk has room for, until the old log is gone.
TEST_F(EveryStepOfAnInstallation, NeedsTheRoomOfTheOldLogForTheCheckpoint) {
  const OldLog old = old_log(Mode::kEachSynced);
  Donor donor = donor_at(Op{16});
  donor.checkpoint.body.resize(12'000);
  LogWorld world;
  prepare(world);
  world.machine().restore(old.files);
  world.machine().set_capacity(world.machine().used_bytes() + 8192);
  EXPECT_EQ(judge(world, old, donor, true), "");
}

// A log that is set aside makes no room, and takes none: not even if its segment has the name of the new one.
TEST_F(EveryStepOfAnInstallation, CopiesNothingOntoAFullDisk) {
  const OldLog old = damaged_log(true);
  const Donor donor = donor_at(Op{4});
  LogWorld world;
  prepare(world);
  world.machine().restore(old.files);
  const std::uint64_t used = world.machine().used_bytes();
  world.machine().set_capacity(used);
  for (int i = 0; i < 3; ++i) {
    const auto installed = install(world, donor, old.known);
    ASSERT_FALSE(installed.has_value());
    EXPECT_EQ(installed.error().code(), "base.no_space");
    EXPECT_EQ(world.machine().used_bytes(), used);
  }
  world.machine().set_capacity(used + 8192);  // the page and the checkpoint
  ASSERT_TRUE(install(world, donor, old.known).has_value());
  world.machine().set_capacity(std::nullopt);
  EXPECT_EQ(judge(world, old, donor, true), "");
}

TEST_F(EveryStepOfAnInstallation, TakesABadSectorForDamage) {
  for (const std::uint64_t first_op : {1, 7}) {
    OldLog old = old_log(Mode::kEachSynced);
    LogWorld world;
    prepare(world);
    world.machine().restore(old.files);
    add_evidence(world, old);
    old.epoch = 0;  // the one that counts may be where the bad sector is
    world.machine().plan().add(
        {.lasts = 1'000'000, .kind = OperationKind::kRead, .path_part = log::segment_name(Op{first_op}), .effect = FaultEffect::kError});
    EXPECT_EQ(judge(world, old, donor_at(Op{16}), true), "") << "segment " << first_op;
  }
}

TEST_F(EveryStepOfAnInstallation, LeavesTheLogOfAnotherReleaseAlone) {
  const OldLog old = old_log(Mode::kEachSynced);
  const Donor donor = donor_at(Op{16});
  LogWorld world;
  prepare(world);
  for (const auto known : {log::ReplacedLog::kServed, log::ReplacedLog::kUnknown}) {
    for (const std::uint32_t version : {1U, 3U}) {
      world.machine().restore(old.files);
      change_version(world, log::segment_name(Op{7}), version, 496);
      EXPECT_EQ(refusal_of(world, donor, known), version == 1 ? "log.older_format" : "log.newer_format");
    }
    world.machine().restore(old.files);
    change_version(world, log::kCheckpointName, 3, std::nullopt);
    EXPECT_EQ(refusal_of(world, donor, known), "log.newer_format");
  }
}

// The clock of this machine may be behind: what follows would be stamped before the last entry, and refused by the others.
TEST_F(EveryStepOfAnInstallation, NeedsToKnowWhenTheLastEntryWasStamped) {
  LogWorld world;
  Donor donor = donor_at(Op{4});
  donor.checkpoint.last_timestamp = TimestampUs{0};
  EXPECT_EQ(refusal_of(world, donor, log::ReplacedLog::kUnknown), "base.invalid_argument");
}

}  // namespace
}  // namespace sluice::sim

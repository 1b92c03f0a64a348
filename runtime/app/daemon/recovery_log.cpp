// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/recovery_log.hpp"

#include <chrono>
#include <string>

#include <fmt/format.h>

#include "core/log/errc.hpp"

namespace sluice::app {

namespace {

void log_report(const std::string& where, const log::RecoveryReport& report, const logging::Logger& log) {
  if (report.cut) {
    log.warn("{}: {} corrupt bytes at the end of {}, from position {}, were truncated and saved as {}: {}", where, report.cut->bytes,
             report.cut->segment, report.cut->position, report.cut->set_aside, report.cut->reason);
  }
  if (report.truncated_segment) {
    log.warn("{}: completed an interrupted truncation by removing {}", where, *report.truncated_segment);
  }
  if (report.slot_lost) {
    log.warn("{}: a copy of the durable watermark failed its checksum and was rewritten; check the disk; {}", where,
             report.mint_from ? "offsets continue after a gap" : "nothing was lost");
  }
  if (report.clock_behind) {
    const auto seconds = std::chrono::duration<double>(*report.clock_behind).count();
    log.warn("{}",
             Error(log::Errc::kClockBehind, fmt::format("{}: the clock is {:.1f} s behind the newest entry", where, seconds)).to_string());
  }
}

}  // namespace

void log_recovery(const node::NodeRecovery& recovery, const logging::Logger& log) {
  if (recovery.witness_ignored) {
    log.warn("cannot tell whether the previous run ended in a crash or a power failure, so offsets continue after a gap: {}",
             recovery.witness_ignored->to_string());
  }
  if (recovery.no_witness) {
    log.warn("runtime_dir is not usable, so a crash will be treated as a power failure and leave a gap in the offsets: {}",
             recovery.no_witness->to_string());
  }
  log_report("catalog", recovery.catalog, log);
  for (const auto& partition : recovery.partitions) {
    const std::string where = fmt::format("{}/{} partition {}", partition.topic.stream, partition.topic.topic, partition.partition);
    if (partition.tried_again) {
      log.error("{} cannot be opened and will be retried: {}", where, partition.refused->to_string());
    } else if (partition.refused) {
      log.error("{} is refused by recovery and stays offline; its files are unchanged: {}", where, partition.refused->to_string());
    }
    log_report(where, partition.report, log);
    if (partition.report.mint_from) {
      log.warn("{}: unclean shutdown: offsets continue at {} after a gap, so that none is reused; the gap is not counted as records or lag",
               where, *partition.report.mint_from);
    }
  }
}

void log_damage(const Error& damage, const logging::Logger& log) {
  log.error("{}: {}", damage.to_string(), damage.explanation());
}

}  // namespace sluice::app

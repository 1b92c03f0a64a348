// SPDX-License-Identifier: Apache-2.0
#include "gaps.hpp"

#include <algorithm>
#include <string>

#include <sluice/time/rfc3339.hpp>

namespace sluice::kafka {
namespace {

constexpr const char* kHeldCode = "kafka.offset_out_of_range";
constexpr const char* kSkippedCode = "kafka.records_skipped";

bool has_unacked_records(const Position* position, const std::deque<Message>& unacked) {
  return std::ranges::any_of(unacked, [&](const Message& message) { return message.position == position; });
}

std::string describe_hold(const Position& position) {
  const Hold& hold = *position.hold;
  const std::string start = position.description() + " is not being read: offset " + std::to_string(hold.offset) + " is out of range";
  if (hold.deleted == 0) return start + " or belongs to an earlier log, because the topic was recreated or truncated";
  return start + ", because Kafka deleted " + std::to_string(hold.deleted) + " unread records";
}

std::string describe_loss(const Position& position) {
  const Loss& loss = *position.loss;
  std::string text = position.description() + ":";
  if (loss.deleted > 0) text += " skipped " + std::to_string(loss.deleted) + " records that Kafka deleted before they were read";
  if (loss.replacements == 0) return text;
  return text + (loss.deleted > 0 ? ";" : "") + " restarted at the earliest offset, because the topic was recreated or truncated";
}

}  // namespace

Gaps::Gaps(const SourceSettings& settings, Positions& positions, const Context& context)
    : settings_(settings),
      positions_(positions),
      context_(context),
      skipped_records_(context.counter("skipped_records", "Records that Kafka deleted before the source read them.")),
      held_partitions_(context.gauge("held_partitions", "Kafka partitions that are not read until a gap is acknowledged.")) {}

void Gaps::open() {
  // A time in the future must not hide the gaps that this run finds.
  acknowledged_us_ = std::min(rfc3339_to_us(settings_.acknowledge_gaps_before).value_or(0), context_.wall_us());
  positions_.for_each([this](Position& position) {
    if (position.loss && position.loss->found_us < acknowledged_us_) {
      position.loss.reset();
      positions_.mark_changed();
    }
    if (position.unverified_us != 0 && position.unverified_us < acknowledged_us_) {
      position.unverified_us = 0;
      positions_.mark_changed();
    }
    if (position.hold && (position.hold->found_us < acknowledged_us_ || settings_.on_out_of_range == OutOfRange::kEarliest))
      skippable_.insert(&position);
  });
  report();
}

void Gaps::hold(Position& position) {
  if (position.hold) return;
  position.hold = Hold{.found_us = context_.wall_us(), .offset = std::max<std::int64_t>(position.fetched, 0)};
  if (settings_.on_out_of_range == OutOfRange::kEarliest) skippable_.insert(&position);
  positions_.mark_changed();
}

void Gaps::doubt(Position& position) {
  position.unverified_us = context_.wall_us();
  positions_.mark_changed();
}

void Gaps::measure(Position& position, std::int64_t log_start) {
  const std::int64_t deleted = std::max<std::int64_t>(log_start - position.hold->offset, 0);
  if (deleted == position.hold->deleted) return;
  position.hold->deleted = deleted;
  positions_.mark_changed();
}

void Gaps::report() {
  std::int64_t latest_us = 0;
  positions_.for_each([&](const Position& position) {
    latest_us =
        std::max({latest_us, position.hold.value_or(Hold{}).found_us, position.loss.value_or(Loss{}).found_us, position.unverified_us});
  });
  const std::string action = "add acknowledge_gaps_before = \"" + us_to_rfc3339(latest_us + 1) + "\" to [plugin_config]";
  int held = 0;
  positions_.for_each([&](Position& position) {
    if (position.hold && !skippable_.contains(&position)) {
      ++held;
      context_.set_condition({.code = kHeldCode,
                              .subject = position.subject(),
                              .severity = Severity::kError,
                              .text = describe_hold(position),
                              .hint = "to accept the loss and continue at the earliest offset, " + action});
    }
    if (position.unverified_us != 0) {
      context_.set_condition(
          {.code = "kafka.unverified",
           .subject = position.subject(),
           .text = position.description() + " has no topic ID and no record that the source knows; if the topic was recreated while the "
                                            "source was away, its first records were skipped",
           .hint = "for topic IDs, install sluice-librdkafka and use Kafka 2.8 or later; to clear this warning, " + action});
    }
    if (position.loss) {
      context_.set_condition({.code = kSkippedCode,
                              .subject = position.subject(),
                              .text = describe_loss(position),
                              .hint = "to clear this warning, " + action});
    }
  });
  held_partitions_.set(held);
}

bool Gaps::can_skip(const std::deque<Message>& unacked) const {
  return std::ranges::any_of(skippable_, [&](const Position* position) { return !has_unacked_records(position, unacked); });
}

void Gaps::skip(const std::deque<Message>& unacked) {
  std::erase_if(skippable_, [&](Position* position) {
    if (has_unacked_records(position, unacked)) return false;
    const Hold hold = *position->hold;
    if (hold.found_us >= acknowledged_us_) {
      const Loss before = position->loss.value_or(Loss{});
      position->loss = Loss{hold.found_us, before.deleted + hold.deleted, before.replacements + (hold.deleted == 0 ? 1 : 0)};
    }
    skipped_records_.add(static_cast<std::uint64_t>(hold.deleted));
    context_.log(LogLevel::kWarn,
                 position->description() + " skips from offset " + std::to_string(hold.offset) + " to its earliest offset");
    position->hold.reset();
    position->stale_commit = std::max(position->stale_commit, hold.offset);
    position->fingerprint = position->candidate = {};
    position->topic_id = 0;
    position->is_restored = false;
    position->start_at(kNoOffset);
    return true;
  });
  positions_.mark_changed();
  report();
}

}  // namespace sluice::kafka

// SPDX-License-Identifier: Apache-2.0
// Transforms that drop some records and leave the others unchanged. Whenever they cannot tell, they keep the record.
#include <fmt/format.h>

#include <limits>
#include <sluice/duration.hpp>

#include <sluice/change/headers.hpp>
#include "core/base/checksum.hpp"

#include "runtime/transform/steps/record_facts.hpp"
#include "runtime/transform/steps/seen_keys.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

// Hashes a sequence of texts and numbers. The result is the same on every machine, and in every release.
class Fingerprint {
 public:
  Fingerprint& add(std::uint64_t number) {
    for (int shift = 0; shift < 64; shift += 8) bytes_ += static_cast<char>(number >> shift);
    return *this;
  }
  Fingerprint& add(std::string_view text) {
    add(text.size());
    bytes_ += text;
    return *this;
  }

  // False if a field is missing or an unchanged TOAST value, or if all are null or empty: such values identify nothing.
  Result<bool> add_fields(const std::vector<Path>& paths, Event& event, Arena& arena) {
    bool complete = true;
    bool has_value = false;
    for (const Path& path : paths) {
      SLUICE_CHECK(path.check_payload(event, arena));
      std::uint64_t matches = 0;
      SLUICE_CHECK(path.read(event, arena, [&](Value& value) -> Result<void> {
        SLUICE_TRY(const auto text, to_text(value, arena));
        add(value.is(Kind::kNull) ? 0U : 1U).add(text);
        ++matches;
        complete = complete && !is_unchanged(value);
        has_value = has_value || (!value.is(Kind::kNull) && !text.empty());
        return {};
      }));
      add(matches + 2);
      complete = complete && matches > 0;
    }
    return complete && has_value;
  }

  [[nodiscard]] U128 hash() const { return xxh3_128(as_bytes(bytes_)); }

 private:
  std::string bytes_;
};

// A snapshot's first marker has a payload.
bool is_never_dropped(const Event& event) {
  return event.tombstone || event.source->headers.find(cdc::kMarkerHeader);
}

Result<std::optional<std::string_view>> current_record_key(const Event& event, Arena& arena) {
  if (event.loaded_metadata.is(Kind::kNull)) return event.source->key ? std::optional(as_text(*event.source->key)) : std::nullopt;
  const Value* const key = event.loaded_metadata.find("key");
  if (key == nullptr || key->is(Kind::kNull)) return std::nullopt;
  SLUICE_TRY(const auto text, to_text(*key, arena));
  return text;
}

class DeduplicateStep final : public Step {
 public:
  explicit DeduplicateStep(Options& options)
      : paths_(Path::list(options)),
        window_(parse_duration(options.text("window")).value_or(Duration())),
        includes_changes_(options.text("change_events") == "deduplicate"),
        seen_(static_cast<std::size_t>(options.integer("max_keys"))) {}

  void locate(const ChunkPlace& place) override { place_ = place; }
  bool forget_from(std::uint64_t position) override { return seen_.forget_from(position); }

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    SLUICE_TRY(const bool repeated, place_.scope ? is_repeated(event, arena) : false);
    if (!repeated) out.push_back(event);
    return {};
  }

 private:
  Result<bool> is_repeated(Event& event, Arena& arena) {
    const SeenKeys::Sighting now{place_.position + static_cast<std::uint64_t>(event.source - place_.first), record_time_us(event)};
    SLUICE_TRY(const auto record_key, current_record_key(event, arena));
    const auto deletion = [&] { return start(event).add("deleted").add(*record_key).hash(); };
    if (event.tombstone && record_key) seen_.add(deletion(), now);
    if (is_never_dropped(event) || (!includes_changes_ && is_change_event(event))) return false;
    Fingerprint fingerprint = start(event);
    SLUICE_TRY(const bool identified, fingerprint.add_fields(paths_, event, arena));
    if (!identified) return false;
    const U128 key = fingerprint.hash();
    if (const auto first = seen_.find(key); first && within_window(first->time_us, now.time_us)) {
      // After a tombstone, the same record creates its row again.
      const auto deleted = record_key ? seen_.find(deletion()) : std::nullopt;
      if (!deleted || deleted->position < first->position) return true;
    }
    seen_.add(key, now);
    return false;
  }

  [[nodiscard]] Fingerprint start(const Event& event) const { return Fingerprint().add(*place_.scope).add(event.source_topic); }

  [[nodiscard]] bool within_window(std::int64_t one, std::int64_t other) const {
    const std::uint64_t distance = static_cast<std::uint64_t>(std::max(one, other)) - static_cast<std::uint64_t>(std::min(one, other));
    return window_.count() == 0 || distance < static_cast<std::uint64_t>(window_.count());
  }

  std::vector<Path> paths_;
  std::chrono::microseconds window_;  // zero for none
  bool includes_changes_;
  SeenKeys seen_;
  ChunkPlace place_;
};

class SampleStep final : public Step {
 public:
  explicit SampleStep(Options& options)
      : paths_(options.find("fields") != nullptr ? Path::list(options) : std::vector<Path>()),
        seed_(static_cast<std::uint64_t>(options.integer("seed"))),
        hash_max_(std::numeric_limits<std::uint64_t>::max() /
                  static_cast<std::uint64_t>(std::max<std::int64_t>(options.integer("one_in"), 1))) {}

  void prepare(std::span<Event* const> /*events*/) override { record_ = nullptr; }

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    Fingerprint fingerprint;
    SLUICE_TRY(const bool identified, is_never_dropped(event) ? false : identify(event, fingerprint.add(seed_), arena));
    if (!identified || fingerprint.hash().low <= hash_max_) out.push_back(event);
    return {};
  }

 private:
  Result<bool> identify(Event& event, Fingerprint& fingerprint, Arena& arena) {
    if (!paths_.empty()) return fingerprint.add_fields(paths_, event, arena);
    // A row keeps all of its changes or none.
    if (is_change_event(event)) {
      SLUICE_TRY(const auto key, current_record_key(event, arena));
      if (key) fingerprint.add(*key);
      return key.has_value();
    }
    part_ = std::exchange(record_, event.source) == event.source ? part_ + 1 : 0;
    fingerprint.add(record_->id.low).add(record_->id.high).add(part_);
    // The records of a preview have no id.
    if (record_->id == U128{}) fingerprint.add(as_text(record_->payload.value_or(Bytes())));
    return true;
  }

  std::vector<Path> paths_;
  std::uint64_t seed_;
  std::uint64_t hash_max_;
  const RecordView* record_ = nullptr;
  std::uint64_t part_ = 0;  // counts the events that a split made from record_
};

}  // namespace

StepTypes selection_steps() {
  using enum config::Kind;
  config::Schema one_in = ranged_key("one_in", kInteger, "", 1, 1'000'000'000);
  one_in.is_required = true;
  return {
      {"deduplicate",
       {required_key("fields", kArray), ranged_key("max_keys", kInteger, "100000", 1, 10'000'000),
        ranged_key("window", kDuration, "", 1, Duration(std::chrono::days(365)).count()),
        choice_key("change_events", {"pass", "deduplicate"})},
       from_options([](Options& options) -> StepPtr { return std::make_unique<DeduplicateStep>(options); })},
      {"sample",
       {one_in, optional_key("fields", kArray), ranged_key("seed", kInteger, "0", 0, 1'000'000'000)},
       from_options([](Options& options) -> StepPtr { return std::make_unique<SampleStep>(options); })},
  };
}

}  // namespace sluice::transform

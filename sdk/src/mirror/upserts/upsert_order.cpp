// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/upsert_order.hpp>

#include <algorithm>
#include <charconv>

#include <sluice/change/fingerprint.hpp>
#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

namespace sluice::mirror {
namespace {

constexpr std::size_t kOrderRejectionsMax = 1000;

std::uint64_t hash_of_upsert_key(const UpsertOrder::Event& event) {
  return cdc::Fingerprint().add(event.key).value();
}

std::uint64_t hash_of_upsert_source(const UpsertOrder::Event& event) {
  return cdc::Fingerprint().add(event.log).add(event.partition).value();
}

// A stored entry is a letter and numbers. A space ends each number.
void append_order_entry(std::string& out, char kind, auto... numbers) {
  out += kind;
  (out.append(std::to_string(numbers)).push_back(' '), ...);
}

bool take_order_numbers(std::string_view& text, auto&... numbers) {
  const auto take = [&](auto& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    if (error != std::errc() || !text.starts_with(' ')) return false;
    text.remove_prefix(1);
    return true;
  };
  return (take(numbers) && ...);
}

}  // namespace

UpsertOrder::UpsertOrder(std::string_view stored) {
  if (stored.starts_with('{')) {
    decode_changes(stored);
  } else if (!decode(stored)) {
    rejections_.clear();
  }
}

void UpsertOrder::decode_changes(std::string_view stored) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(stored);
  } catch (const RecordError&) {
    return;
  }
  if (root["offsets"].kind() != JsonKind::kArray) return;
  if (!decode(root["rows"].text())) return rejections_.clear();
  log_ = root["log"].text();
  for (const JsonValue offset : root["offsets"]) {
    if (const std::int64_t number = offset.as_int64().value_or(-1); number >= 0) offsets_.insert(static_cast<std::uint64_t>(number));
  }
}

bool UpsertOrder::decode(std::string_view stored) {
  while (!stored.empty()) {
    const char kind = stored.front();
    stored.remove_prefix(1);
    std::uint64_t row = 0;
    Rejection rejection;
    if (kind != 'r' || !take_order_numbers(stored, row, rejection.number, rejection.source, rejection.first, rejection.written))
      return false;
    rejections_[row] = rejection;
    rejection_count_ = std::max(rejection_count_, rejection.number);
  }
  return true;
}

std::string UpsertOrder::encode() const {
  std::string out;
  for (const auto& [row, each] : rejections_) append_order_entry(out, 'r', row, each.number, each.source, each.first, each.written);
  if (offsets_.empty()) return out;
  std::string json = R"({"log":)";
  append_json_string(log_, json);
  json += R"(,"offsets":[)";
  for (const std::uint64_t offset : offsets_) json.append(std::to_string(offset)).push_back(',');
  json.back() = ']';
  return json + R"(,"rows":")" + out + "\"}";
}

void UpsertOrder::remember(const Event& event, std::size_t keys_max) {
  const std::uint64_t source = hash_of_upsert_source(event);
  Rejection& rejection = rejections_[hash_of_upsert_key(event)];
  if (rejection.source != source) rejection = {.source = source, .first = event.offset};
  rejection.number = ++rejection_count_;
  if (rejections_.size() <= keys_max) return;
  rejections_.erase(std::ranges::min_element(rejections_, {}, [](const auto& entry) { return entry.second.number; }));
}

void UpsertOrder::reject(const Event& event) {
  if (!event.is_retried) remember(event, kOrderRejectionsMax);
}

void UpsertOrder::reject_change(const Change& change) {
  if (change.is_retried) return;
  if (log_ != change.log) *this = UpsertOrder();
  log_ = change.log;
  const std::size_t keys_max = kOrderRejectionsMax * (1 + change.replacements.size());
  for (const auto* const keys : {&change.replacements, &change.conflicts}) {
    for (const std::string& key : *keys) remember({.key = key, .log = change.log, .offset = change.offset}, keys_max);
  }
  offsets_.insert(change.offset);
  if (offsets_.size() > kOrderRejectionsMax) offsets_.erase(offsets_.begin());
}

UpsertOrder::Decision UpsertOrder::admit(const Event& event) {
  const Decision decision = event.is_retried ? decide_retry(event) : Decision::kWrite;
  if (const auto found = rejections_.find(hash_of_upsert_key(event)); found != rejections_.end()) {
    if (found->second.source == hash_of_upsert_source(event)) {
      found->second.written = std::max(found->second.written, event.offset);
    } else if (!event.is_retried) {
      rejections_.erase(found);
    }
  }
  return decision;
}

UpsertOrder::Decision UpsertOrder::admit_change(const Change& change) {
  const Decision decision = change.is_retried ? decide_retry(change) : Decision::kWrite;
  if (offsets_.empty() || decision == Decision::kSkip || decision == Decision::kRefuse) return decision;
  // All writes after the last rejection count as one, so that a busy row does not change the state in every transaction.
  const std::uint64_t offset = std::min(change.offset, *offsets_.rbegin() + 1);
  for (const std::string& key : change.writes) static_cast<void>(admit({.key = key, .log = change.log, .offset = offset}));
  return decision;
}

UpsertOrder::Decision UpsertOrder::decide_retry(const Event& event) const {
  const auto found = rejections_.find(hash_of_upsert_key(event));
  if (found == rejections_.end() || found->second.source != hash_of_upsert_source(event)) return Decision::kUnorderedRetry;
  if (found->second.written > event.offset) return Decision::kSkip;
  return event.offset < found->second.first ? Decision::kUnorderedRetry : Decision::kWrite;
}

UpsertOrder::Decision UpsertOrder::decide_retry(const Change& change) const {
  const auto decide = [&](const std::string& key) { return decide_retry(Event{.key = key, .log = change.log, .offset = change.offset}); };
  if (std::ranges::count(change.replacements, Decision::kSkip, decide) > 0) return Decision::kSkip;
  bool is_ordered = log_ == change.log && offsets_.contains(change.offset);
  for (const std::string& key : change.conflicts) {
    const Decision decision = decide(key);
    if (decision == Decision::kSkip && key != change.uncertain) return Decision::kRefuse;
    is_ordered = is_ordered && decision == Decision::kWrite;
  }
  return is_ordered ? Decision::kWrite : Decision::kUnorderedRetry;
}

}  // namespace sluice::mirror

// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/upsert_order.hpp>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

#include <sluice/change/fingerprint.hpp>

namespace sluice::mirror {
namespace {

constexpr std::size_t kOrderRejectionsMax = 1000;
constexpr std::size_t kOrderRecentRowsMax = 250'000;
constexpr std::size_t kOrderSampleRows = 128;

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
  if (!decode(stored)) {
    rejections_.clear();
    sample_.clear();
    latest_us_.clear();
    has_moved_key_ = has_unchecked_write_ = false;
  }
  forget_recent_rows();
}

bool UpsertOrder::decode(std::string_view stored) {
  while (!stored.empty()) {
    const char kind = stored.front();
    stored.remove_prefix(1);
    std::uint64_t row = 0;
    Rejection rejection;
    Write write;
    if (kind == 'r' && take_order_numbers(stored, row, rejection.number, rejection.source, rejection.first, rejection.written)) {
      rejections_[row] = rejection;
      rejection_count_ = std::max(rejection_count_, rejection.number);
    } else if (kind == 's' && take_order_numbers(stored, row, write.partition, write.time_us)) {
      sample_[row] = write;
    } else if (kind == 'p' && take_order_numbers(stored, write.partition, write.time_us)) {
      latest_us_[write.partition] = write.time_us;
    } else if (kind == 'm' || kind == 'u') {
      (kind == 'm' ? has_moved_key_ : has_unchecked_write_) = true;
    } else {
      return false;
    }
  }
  return true;
}

std::string UpsertOrder::encode() const {
  std::string out;
  for (const auto& [row, each] : rejections_) append_order_entry(out, 'r', row, each.number, each.source, each.first, each.written);
  for (const auto& [row, write] : sample_) append_order_entry(out, 's', row, write.partition, write.time_us);
  for (const auto& [partition, time_us] : latest_us_) append_order_entry(out, 'p', partition, time_us);
  if (has_moved_key_) out += 'm';
  if (has_unchecked_write_) out += 'u';
  return out;
}

void UpsertOrder::forget_recent_rows() {
  recent_ = {sample_.begin(), sample_.end()};
  if (sample_.size() >= kOrderSampleRows) forgotten_us_ = latest_us_;
}

void UpsertOrder::reject(const Event& event) {
  if (event.is_retried) return;
  const std::uint64_t source = hash_of_upsert_source(event);
  Rejection& rejection = rejections_[hash_of_upsert_key(event)];
  if (rejection.source != source) rejection = {.source = source, .first = event.offset};
  rejection.number = ++rejection_count_;
  if (rejections_.size() <= kOrderRejectionsMax) return;
  rejections_.erase(std::ranges::min_element(rejections_, {}, [](const auto& entry) { return entry.second.number; }));
}

UpsertOrder::Decision UpsertOrder::admit(const Event& event) {
  const std::uint64_t row = hash_of_upsert_key(event);
  if (event.is_retried) return admit_retried(row, event);
  if (const auto found = rejections_.find(row); found != rejections_.end()) {
    if (found->second.source == hash_of_upsert_source(event)) {
      found->second.written = std::max(found->second.written, event.offset);
    } else {
      rejections_.erase(found);
    }
  }
  return event.has_sibling_partitions ? order_partitions(row, event) : Decision::kWrite;
}

UpsertOrder::Decision UpsertOrder::admit_retried(std::uint64_t row, const Event& event) {
  const auto found = rejections_.find(row);
  if (found == rejections_.end() || found->second.source != hash_of_upsert_source(event)) return Decision::kUnorderedRetry;
  Rejection& rejection = found->second;
  if (rejection.written > event.offset) return Decision::kSkip;
  rejection.written = event.offset;
  const auto last = recent_.find(row);
  const bool may_have_moved = has_moved_key_ || (last != recent_.end() && last->second.partition != event.partition);
  return event.offset < rejection.first || may_have_moved ? Decision::kUnorderedRetry : Decision::kWrite;
}

UpsertOrder::Decision UpsertOrder::order_partitions(std::uint64_t row, const Event& event) {
  if (recent_.size() >= kOrderRecentRowsMax) forget_recent_rows();
  const Write write{.partition = event.partition, .time_us = event.time_us};
  const auto [last, is_new] = recent_.try_emplace(row, write);
  if (is_new) {
    const auto may_be_newer = [&](const auto& entry) { return entry.first != event.partition && entry.second >= event.time_us; };
    has_unchecked_write_ = has_unchecked_write_ || std::ranges::any_of(forgotten_us_, may_be_newer);
  } else if (last->second.partition != event.partition) {
    has_moved_key_ = true;
    // A warning that is due must not wait for another record.
    if (last->second.time_us > event.time_us && !has_unchecked_write_) return Decision::kSkip;
    has_unchecked_write_ = has_unchecked_write_ || last->second.time_us == event.time_us;
  }
  last->second = write;
  latest_us_[event.partition] = std::max(latest_us_[event.partition], event.time_us);
  if (sample_.size() < kOrderSampleRows || row <= sample_.rbegin()->first) sample_[row] = write;
  if (sample_.size() > kOrderSampleRows) sample_.erase(std::prev(sample_.end()));
  return has_moved_key_ && std::exchange(has_unchecked_write_, false) ? Decision::kUnorderedKey : Decision::kWrite;
}

}  // namespace sluice::mirror

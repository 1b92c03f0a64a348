// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/upsert_order.hpp>

#include <algorithm>
#include <charconv>

#include <sluice/change/fingerprint.hpp>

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
  if (!decode(stored)) rejections_.clear();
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
  return out;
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
  return Decision::kWrite;
}

UpsertOrder::Decision UpsertOrder::admit_retried(std::uint64_t row, const Event& event) {
  const auto found = rejections_.find(row);
  if (found == rejections_.end() || found->second.source != hash_of_upsert_source(event)) return Decision::kUnorderedRetry;
  Rejection& rejection = found->second;
  if (rejection.written > event.offset) return Decision::kSkip;
  rejection.written = event.offset;
  return event.offset < rejection.first ? Decision::kUnorderedRetry : Decision::kWrite;
}

}  // namespace sluice::mirror

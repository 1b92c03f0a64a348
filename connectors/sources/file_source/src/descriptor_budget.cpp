// SPDX-License-Identifier: Apache-2.0
#include "descriptor_budget.hpp"

#include <algorithm>

#include "posix.hpp"

namespace sluice::file_source {

DescriptorBudget& DescriptorBudget::of_process() {
  static DescriptorBudget budget;
  budget.set_size(descriptor_limit() / 2);
  return budget;
}

void DescriptorBudget::set_size(std::size_t size) {
  const std::lock_guard lock(mutex_);
  size_ = size;
  divide();
}

void DescriptorBudget::divide() {
  std::size_t left = size_;
  std::size_t readers = wanted_.size();
  largest_share_ = SIZE_MAX;
  for (const std::size_t wanted : wanted_) {
    if (wanted > left / readers) {
      largest_share_ = left / readers;
      return;
    }
    left -= wanted;
    --readers;
  }
}

DescriptorBudget::Share::~Share() {
  want(0);
  const std::lock_guard lock(budget_.mutex_);
  budget_.held_ -= held_;
}

void DescriptorBudget::Share::want(std::size_t count) {
  const std::lock_guard lock(budget_.mutex_);
  if (count == wanted_) return;
  if (wanted_ != 0) budget_.wanted_.erase(budget_.wanted_.find(wanted_));
  if (count != 0) budget_.wanted_.insert(count);
  wanted_ = count;
  budget_.divide();
}

std::size_t DescriptorBudget::Share::keep(std::size_t open) {
  const std::lock_guard lock(budget_.mutex_);
  const std::size_t others = budget_.held_ - held_;
  const std::size_t available = budget_.size_ - std::min(budget_.size_, others);
  const std::size_t allowed = std::max<std::size_t>(1, std::min(available, budget_.largest_share_));
  held_ = std::min(open, allowed);
  budget_.held_ = others + held_;
  return allowed;
}

}  // namespace sluice::file_source

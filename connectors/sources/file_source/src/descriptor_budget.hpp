// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <set>

namespace sluice::file_source {

// Divides a number of descriptors among readers. A reader that wants less than an equal share leaves the rest to the others. Thread-safe.
class DescriptorBudget {
 public:
  // One reader's part. The budget outlives it.
  class Share {
   public:
    explicit Share(DescriptorBudget& budget) : budget_(budget) {}
    ~Share();
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    void want(std::size_t count);
    // Returns how many descriptors the reader may keep, which is at least one, and counts up to `open` as taken. The caller closes
    // the rest. A descriptor that another reader holds beyond its share is available only after that reader's next call.
    [[nodiscard]] std::size_t keep(std::size_t open);

   private:
    DescriptorBudget& budget_;
    std::size_t wanted_ = 0;
    std::size_t held_ = 0;
  };

  // Half of the process's descriptor limit, because the log and the other connectors need descriptors too.
  [[nodiscard]] static DescriptorBudget& of_process();

  void set_size(std::size_t size);

 private:
  void divide();

  std::mutex mutex_;  // also guards the members of the shares
  std::size_t size_ = SIZE_MAX;
  std::size_t held_ = 0;
  std::size_t largest_share_ = SIZE_MAX;
  std::multiset<std::size_t> wanted_;  // without zeros
};

}  // namespace sluice::file_source

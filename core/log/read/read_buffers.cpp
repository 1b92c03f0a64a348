// SPDX-License-Identifier: Apache-2.0
#include "core/log/read/read_buffers.hpp"

#include <algorithm>
#include <mutex>
#include <new>
#include <optional>
#include <utility>
#include <vector>

namespace sluice::log {
namespace {

struct Buffer {
  PageMemory bytes;
  std::size_t size = 0;
};

class Pool {
 public:
  std::optional<Buffer> take(std::size_t size) {
    const std::lock_guard lock(mutex_);
    // Best fit, so that small requests do not occupy the large buffers.
    const auto found =
        std::ranges::min_element(free_, {}, [size](const Buffer& buffer) { return std::pair(buffer.size < size, buffer.size); });
    if (found == free_.end() || found->size < size) return std::nullopt;
    Buffer out = std::move(*found);
    free_.erase(found);
    bytes_ -= out.size;
    return out;
  }
  void give_back(Buffer buffer) {
    if (buffer.size > kPooledBufferBytesMax) return;
    const std::lock_guard lock(mutex_);
    bytes_ += buffer.size;
    free_.push_back(std::move(buffer));
    while (free_.size() > kPooledBuffersMax || bytes_ > kPooledBytesMax) {
      bytes_ -= free_.front().size;
      free_.erase(free_.begin());
    }
  }

 private:
  std::mutex mutex_;
  std::vector<Buffer> free_;  // least recently used first
  std::size_t bytes_ = 0;
};

}  // namespace

void PageMemoryDelete::operator()(std::byte* bytes) const {
  ::operator delete[](bytes, std::align_val_t{kPageBytes});
}

PageMemory make_page_memory(std::size_t size) {
  return PageMemory(static_cast<std::byte*>(::operator new[](size, std::align_val_t{kPageBytes})));
}

std::shared_ptr<std::byte[]> take_read_buffer(std::size_t size) {
  static const auto kPool = std::make_shared<Pool>();
  std::optional<Buffer> buffer = kPool->take(size);
  if (!buffer) buffer = Buffer{make_page_memory(size), size};
  std::byte* const bytes = buffer->bytes.release();
  // Its own share of the pool: entries may be let go after everything else is gone.
  return {bytes, [pool = kPool, capacity = buffer->size](std::byte* held) { pool->give_back({PageMemory(held), capacity}); }};
}

}  // namespace sluice::log

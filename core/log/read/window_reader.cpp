// SPDX-License-Identifier: Apache-2.0
#include "core/log/read/window_reader.hpp"

#include <algorithm>

#include "core/base/assert.hpp"
#include "core/log/read/read_buffers.hpp"

namespace sluice::log {

WindowReader::WindowReader(storage::File& file, std::uint64_t position, std::uint64_t end) : file_(file) {
  for (Window& window : windows_) window.memory = take_read_buffer(2 * kReadWindowBytes + kPageBytes);
  thread_ = std::thread([this, position, end] { work(position, end); });
}

WindowReader::~WindowReader() {
  stopping_ = true;
  free_.release();
  thread_.join();
}

void WindowReader::work(std::uint64_t position, std::uint64_t end) {
  for (std::size_t i = 0;; ++i) {
    free_.acquire();
    if (stopping_) return;
    Window& window = windows_[i % kReadWindows];
    window.begin = kReadWindowBytes + place_in_page(position);
    const auto want = static_cast<std::size_t>(std::min<std::uint64_t>(kReadWindowBytes, end - position));
    window.size = file_.read(position, {window.memory.get() + window.begin, want});
    position += want;
    ready_.release();
  }
}

Result<Bytes> WindowReader::next(Bytes rest) {
  SLUICE_ASSERT(rest.size() < kReadWindowBytes, "{} bytes", rest.size());
  ready_.acquire();
  Window& window = windows_[taken_ % kReadWindows];
  std::byte* const begin = window.memory.get() + window.begin - rest.size();
  std::ranges::copy(rest, begin);
  if (taken_++ != 0) free_.release();  // the one before
  if (!window.size) return fail(window.size.error());
  return Bytes(begin, rest.size() + *window.size);
}

}  // namespace sluice::log

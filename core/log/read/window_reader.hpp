// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <semaphore>
#include <thread>

#include "core/base/result.hpp"
#include "core/storage/storage.hpp"

namespace sluice::log {

inline constexpr std::size_t kReadWindowBytes = 512u << 10;
inline constexpr std::size_t kReadWindows = 4;  // one is looked at, the others are there or being read

// Reads a part of a file in sequence on a thread of its own, while the caller looks at what came before. One owner.
class WindowReader {
 public:
  // [position, end) of the file, which outlives this. Throws std::system_error if there is no thread to be had.
  WindowReader(storage::File& file, std::uint64_t position, std::uint64_t end);
  ~WindowReader();
  WindowReader(const WindowReader&) = delete;
  WindowReader& operator=(const WindowReader&) = delete;

  // The next kReadWindowBytes, or what the file has, behind `rest`: the last bytes of what the call before returned, less than
  // kReadWindowBytes. They are valid until the next call. Errors: I/O.
  [[nodiscard]] Result<Bytes> next(Bytes rest);

 private:
  struct Window {
    std::shared_ptr<std::byte[]> memory;
    std::size_t begin = 0;
    Result<std::size_t> size;
  };
  void work(std::uint64_t position, std::uint64_t end);

  storage::File& file_;
  std::array<Window, kReadWindows> windows_;
  std::size_t taken_ = 0;                                         // calls of next()
  std::counting_semaphore<kReadWindows + 1> free_{kReadWindows};  // one more to stop
  std::counting_semaphore<kReadWindows> ready_{0};
  std::atomic<bool> stopping_ = false;
  std::thread thread_;  // last: it uses all the others
};

}  // namespace sluice::log

// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/column_bytes.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <new>

namespace sluice::parquet {
namespace {

constexpr std::size_t kColumnBytesMin = 32;
constexpr std::size_t kMappedBytesMin = 1 << 20;

char* checked_memory(void* memory) {
  if (memory == nullptr || memory == MAP_FAILED) throw std::bad_alloc();
  return static_cast<char*>(memory);
}

}  // namespace

ColumnBytes::~ColumnBytes() {
  if (capacity_ < kMappedBytesMin) {
    std::free(data_);
  } else {
    ::munmap(data_, capacity_);
  }
}

void ColumnBytes::grow(std::size_t least) {
  const std::size_t capacity = std::bit_ceil(std::max(least, kColumnBytesMin));
  if (capacity < kMappedBytesMin) {
    data_ = checked_memory(std::realloc(data_, capacity));
  } else if (capacity_ >= kMappedBytesMin) {
    data_ = checked_memory(::mremap(data_, capacity_, capacity, MREMAP_MAYMOVE));
  } else {
    char* const mapped = checked_memory(::mmap(nullptr, capacity, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    std::copy_n(data_, size_, mapped);
    std::free(std::exchange(data_, mapped));
  }
  capacity_ = capacity;
}

}  // namespace sluice::parquet

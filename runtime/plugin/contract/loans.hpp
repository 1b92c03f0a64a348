// SPDX-License-Identifier: Apache-2.0
// What a plugin is lent for one call, in pages of their own that it cannot reach any more once the call has returned.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstring>
#include <deque>
#include <memory>
#include <thread>

#include "runtime/plugin/contract/breach.hpp"

namespace sluice::contract {

inline constexpr std::size_t kLoanBytesMax = std::size_t{1} << 30;  // of one call; address space, not memory
inline constexpr std::size_t kLoansKept = 256;                      // after their calls, per instance: who uses an older one crashes
inline constexpr std::size_t kLoanBytesKept = std::size_t{64} << 20;

// Behind host_data of each writer that is lent: the host's own, as long as the call runs.
struct Lent {
  Breach* breach;
  const char* call;
  std::thread::id thread;
  const void* table;  // the host's
  const std::atomic<bool>* over;

  // False: it must not; the breach is noted.
  [[nodiscard]] bool may_use() const noexcept;
};

// Memory for the arguments of one call. Allocates on the host's side of the call, and is read and written by the plugin.
class Loan {
 public:
  Loan(Breach& breach, const char* call);
  Loan(const Loan&) = delete;
  Loan& operator=(const Loan&) = delete;
  ~Loan();

  [[nodiscard]] void* take(std::size_t bytes);
  template <typename T>
  [[nodiscard]] T* copy(const T& from, std::size_t count = 1) {
    return static_cast<T*>(copy_bytes(&from, count * sizeof(T)));
  }
  // A text or bytes, behind which nothing else can be read by mistake.
  template <typename View>
  [[nodiscard]] View view(const View& from) {
    return {static_cast<decltype(from.ptr)>(from.len == 0 ? nullptr : copy_bytes(from.ptr, from.len)), from.len};
  }
  [[nodiscard]] void* host_data_for(const void* table);

  // The call has returned: from now on a use is noted, and then succeeds, so that the plugin lives until its host can say so.
  void end();
  // Gives the memory back and keeps the place.
  void forget_contents() const;
  [[nodiscard]] std::size_t bytes() const { return used_; }

 private:
  [[nodiscard]] void* copy_bytes(const void* from, std::size_t bytes);

  Breach& breach_;
  const char* call_;
  std::byte* begin_;
  std::size_t used_ = 0;
  std::size_t place_ = 0;  // among those that the fault handler knows; after end()
  std::atomic<bool> over_{false};
  std::deque<Lent> lent_;
};

// The loans of one instance, the newest of which its running call uses.
class Loans {
 public:
  explicit Loans(Breach& breach) : breach_(breach) {}

  // The loan of a call, until it returns or throws.
  class Call {
   public:
    Call(Loans& loans, const char* name) : loans_(loans), loan_(loans.begin(name)) {}
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    ~Call() { loans_.end(); }
    [[nodiscard]] Loan& operator*() const { return loan_; }

   private:
    Loans& loans_;
    Loan& loan_;
  };
  // The instance is gone: only threads that it left behind can still come, so a few addresses are enough.
  void shrink();

 private:
  [[nodiscard]] Loan& begin(const char* name);
  void end();

  Breach& breach_;
  std::deque<std::unique_ptr<Loan>> kept_;
  std::size_t bytes_ = 0;
};

}  // namespace sluice::contract

// SPDX-License-Identifier: Apache-2.0
// What the plugin throws passes through: SourceInstance makes an outcome of it.
#include <memory>
#include <mutex>
#include <string_view>

#include <sluice/abi/splits.h>

#include "runtime/plugin/complete_table.hpp"
#include "runtime/plugin/contract/checked_actions.hpp"
#include "runtime/plugin/contract/checked_instance.hpp"
#include "runtime/plugin/contract/checked_tables.hpp"

namespace sluice::contract {
namespace {

const sluice_source_state* copy_state(Loan& loan, const sluice_source_state* from) {
  if (from == nullptr) return nullptr;
  sluice_source_state* const out = loan.copy(*from);
  out->bytes = loan.view(from->bytes);
  return out;
}

struct CheckedSource {
  CheckedSource(const sluice_host& host, std::mutex& library) : instance(host), control(library) {}

  static CheckedSource& of(void* self) { return *static_cast<CheckedSource*>(self); }

  static sluice_status migrate_state(void* self, const sluice_call* call, const sluice_source_state* from, const sluice_bytes_writer* out,
                                     const sluice_outcome_writer* failure) {
    const sluice_source& real = of(self).real;
    return of(self).instance.call("migrate_state", failure, [&](Loan& loan) {
      return real.migrate_state(real.self, loan.copy(*call), copy_state(loan, from), lend<&sluice_bytes_writer::write>(loan, *out),
                                lend(loan, failure));
    });
  }
  static sluice_status open(void* self, const sluice_call* call, sluice_text config, const sluice_source_state* state,
                            const sluice_outcome_writer* failure) {
    const sluice_source& real = of(self).real;
    return of(self).instance.call("open", failure, [&](Loan& loan) {
      return real.open(real.self, loan.copy(*call), loan.view(config), copy_state(loan, state), lend(loan, failure));
    });
  }
  static sluice_status poll(void* self, const sluice_call* call, const sluice_poll_request* request, const sluice_source_writer* writer) {
    const sluice_source& real = of(self).real;
    const auto body = [&](Loan& loan) {
      return real.poll(real.self, loan.copy(*call), loan.copy(*request),
                       lend<&sluice_source_writer::append, &sluice_source_writer::set_state, &sluice_source_writer::fail>(loan, *writer));
    };
    return of(self).instance.call("poll", body, [&](const sluice_outcome& outcome) { writer->fail(writer->host_data, &outcome); });
  }
  static sluice_status on_result(void* self, const sluice_call* call, std::uint64_t batch_id, std::int32_t result,
                                 const sluice_outcome_writer* failure) {
    const sluice_source& real = of(self).real;
    return of(self).instance.call("on_result", failure, [&](Loan& loan) {
      return real.on_result(real.self, loan.copy(*call), batch_id, result, lend(loan, failure));
    });
  }
  static sluice_status pause(void* self, const sluice_call* call, const sluice_outcome_writer* failure) {
    return simple(self, "pause", &sluice_source::pause, call, failure);
  }
  static sluice_status resume(void* self, const sluice_call* call, const sluice_outcome_writer* failure) {
    return simple(self, "resume", &sluice_source::resume, call, failure);
  }
  static sluice_status close(void* self, const sluice_call* call, const sluice_outcome_writer* failure) {
    const sluice_status status = simple(self, "close", &sluice_source::close, call, failure);
    of(self).instance.closed();
    return status;
  }
  static sluice_status simple(void* self, const char* name,
                              sluice_status (*sluice_source::*function)(void*, const sluice_call*, const sluice_outcome_writer*),
                              const sluice_call* call, const sluice_outcome_writer* failure) {
    const sluice_source& real = of(self).real;
    return of(self).instance.call(name, failure,
                                  [&](Loan& loan) { return (real.*function)(real.self, loan.copy(*call), lend(loan, failure)); });
  }
  // The instance stays: threads that the plugin should have ended may still call.
  static void destroy(void* self) {
    const sluice_source& real = of(self).real;
    {
      const std::lock_guard lock(of(self).control);
      of(self).instance.aside([&] { real.destroy(real.self); });
    }
    of(self).instance.destroyed();
  }
  static void cancel(void* self) {
    const sluice_source& real = of(self).real;
    of(self).instance.aside([&] { real.cancel(real.self); });
  }
  static sluice_status list(void* self, const sluice_call* call, const sluice_split_writer* out, const sluice_outcome_writer* failure) {
    const sluice_source& real = of(self).real;
    return of(self).instance.call("list", failure, [&](Loan& loan) {
      return of(self).splits->list(real.self, loan.copy(*call), lend<&sluice_split_writer::add>(loan, *out), lend(loan, failure));
    });
  }
  static sluice_status assign(void* self, const sluice_call* call, const sluice_split* split, const sluice_outcome_writer* failure) {
    const sluice_source& real = of(self).real;
    return of(self).instance.call("assign", failure, [&](Loan& loan) {
      sluice_split* const lent = loan.copy(*split);
      lent->name = loan.view(split->name);
      lent->state = copy_state(loan, split->state);
      return of(self).splits->assign(real.self, loan.copy(*call), lent, lend(loan, failure));
    });
  }
  static const void* get_extension(void* self, const char* id) {
    static constexpr sluice_source_splits kSplits = {
        .struct_size = sizeof(sluice_source_splits), .reserved = 0, .list = &CheckedSource::list, .assign = &CheckedSource::assign};
    if (std::string_view(id) == SLUICE_EXTENSION_ACTIONS) return CheckedActions<CheckedSource>::table(self);
    if (std::string_view(id) != SLUICE_EXTENSION_SPLITS) return nullptr;
    const sluice_source& real = of(self).real;
    of(self).splits = of(self).instance.aside(
        [&] { return static_cast<const sluice_source_splits*>(real.get_extension(real.self, SLUICE_EXTENSION_SPLITS)); });
    const bool is_usable = of(self).splits != nullptr && plugin::is_complete(*of(self).splits);
    return is_usable ? &kSplits : of(self).splits;
  }

  CheckedInstance instance;
  std::mutex& control;  // of the library; until destroy
  const sluice_source_splits* splits = nullptr;
  sluice_source real{};
  sluice_source table{};
};

}  // namespace

const sluice_source* create_checked_source(plugin::LoadedPlugin& plugin, std::uint32_t index, const sluice_host* host,
                                           const sluice_outcome_writer* failure) {
  if (CheckedInstance::refuse_after_breach(*host, failure)) return nullptr;
  auto source = std::make_unique<CheckedSource>(*host, plugin.control());
  const sluice_source* const real = source->instance.aside([&] {
    const std::lock_guard lock(plugin.control());
    return plugin.create_source(index, source->instance.host(), failure);
  });
  if (real == nullptr || !plugin::is_complete(*real)) return real;
  source->real = *real;
  source->table = {.struct_size = sizeof(sluice_source),
                   .reserved = 0,
                   .self = source.get(),
                   .migrate_state = &CheckedSource::migrate_state,
                   .open = &CheckedSource::open,
                   .poll = &CheckedSource::poll,
                   .on_result = &CheckedSource::on_result,
                   .pause = &CheckedSource::pause,
                   .resume = &CheckedSource::resume,
                   .close = &CheckedSource::close,
                   .destroy = &CheckedSource::destroy,
                   .cancel = &CheckedSource::cancel,
                   .get_extension = &CheckedSource::get_extension};
  return &source.release()->table;
}

}  // namespace sluice::contract

/* Preloaded into a broker: delays its syncs and DNS lookups, and shifts its system clock.
 *
 * FAULT_SETTINGS names a file that environment.py changes while the broker runs. broker-N.campaign.test resolves to
 * FAULT_SUBNET.(N+1) without a name server. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

struct settings {
    int64_t sync_ms, lookup_ms, clock_s;
};

static const struct settings none;
static const volatile struct settings *settings = &none;

#define NEXT(name) \
    static __typeof__(name) *next; \
    if (!next) next = dlsym(RTLD_NEXT, #name)

__attribute__((constructor)) static void map_settings(void) {
    const char *path = getenv("FAULT_SETTINGS");
    int file = path ? open(path, O_RDONLY) : -1;
    void *mapped = mmap(NULL, sizeof none, PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) {
        perror("cannot map the file FAULT_SETTINGS");
        exit(1);
    }
    close(file);
    settings = mapped;
}

static void delay(int64_t ms) {
    struct timespec left = {ms / 1000, ms % 1000 * 1000000};
    while (ms > 0 && nanosleep(&left, &left) != 0 && errno == EINTR) {
    }
}

int fsync(int file) {
    NEXT(fsync);
    delay(settings->sync_ms);
    return next(file);
}

int fdatasync(int file) {
    NEXT(fdatasync);
    delay(settings->sync_ms);
    return next(file);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    NEXT(clock_gettime);
    int failed = next(clock, time);
    if (!failed && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) time->tv_sec += settings->clock_s;
    return failed;
}

int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    NEXT(getaddrinfo);
    int broker, end = 0;
    char address[64];
    if (host && sscanf(host, "broker-%d.campaign.test%n", &broker, &end) == 1 && end && !host[end]) {
        delay(settings->lookup_ms);
        snprintf(address, sizeof address, "%s.%d", getenv("FAULT_SUBNET"), broker + 1);
        host = address;
    }
    return next(host, service, hints, found);
}

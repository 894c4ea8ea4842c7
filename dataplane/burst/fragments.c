// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/burst/fragments.h"

#include <stdlib.h>
#include <string.h>

#include "lbtables/packet/lb_hash.h"

enum { WAYS = 4, KEY_WORDS = 3, WORDS = 5 };

/* A key and its value. */
struct note {
	uint32_t word[WORDS];
};
_Static_assert(sizeof(struct lb_fragment_key) == sizeof(uint32_t[KEY_WORDS]), "");
_Static_assert(sizeof(struct lb_fragment_key) + sizeof(struct lb_fragment) == sizeof(struct note), "");

/* A sequence counter guards each way. A thread that finds it odd takes the way for another key's, and does not retry. */
struct way {
	uint32_t sequence;
	struct note note;
};

struct bucket {
	uint32_t next; /* way that is written next: the oldest */
	struct way way[WAYS];
};

struct fragments {
	uint32_t mask;
	struct bucket buckets[];
};

struct fragments *fragments_open(uint32_t count)
{
	uint32_t buckets = count / WAYS;
	struct fragments *f = calloc(1, sizeof(*f) + buckets * sizeof(f->buckets[0]));

	if (f)
		f->mask = buckets - 1;
	return f;
}

void fragments_close(struct fragments *f)
{
	free(f);
}

static struct bucket *bucket_of(struct fragments *f, const struct note *note)
{
	static const uint64_t no_key[2];

	return &f->buckets[lb_flow_hash_words(no_key, (uint64_t)note->word[0] << 32 | note->word[1], note->word[2]) & f->mask];
}

/* The way with the key of *note, whose value is then filled in. NULL: there is none. */
static struct way *find(struct bucket *b, struct note *note)
{
	for (struct way *way = b->way; way < b->way + WAYS; way++) {
		const uint32_t sequence = __atomic_load_n(&way->sequence, __ATOMIC_ACQUIRE);
		struct note seen;

		for (int i = 0; i < WORDS; i++)
			seen.word[i] = __atomic_load_n(&way->note.word[i], __ATOMIC_ACQUIRE);
		if (sequence % 2 || memcmp(&seen, note, sizeof(struct lb_fragment_key)) != 0 ||
		    __atomic_load_n(&way->sequence, __ATOMIC_RELAXED) != sequence)
			continue;
		*note = seen;
		return way;
	}
	return NULL;
}

int fragments_get(struct fragments *f, const struct lb_fragment_key *key, struct lb_fragment *out)
{
	struct note note = {0};

	memcpy(note.word, key, sizeof(*key));
	if (!find(bucket_of(f, &note), &note))
		return -1;
	memcpy(out, note.word + KEY_WORDS, sizeof(*out));
	return 0;
}

/* False: another thread is writing the way. */
static bool try_write(struct way *way, const struct note *note)
{
	uint32_t sequence = __atomic_load_n(&way->sequence, __ATOMIC_RELAXED) & ~1U;

	if (!__atomic_compare_exchange_n(&way->sequence, &sequence, sequence + 1, false, __ATOMIC_ACQUIRE, __ATOMIC_RELAXED))
		return false;
	for (int i = 0; i < WORDS; i++)
		__atomic_store_n(&way->note.word[i], note->word[i], __ATOMIC_RELEASE);
	__atomic_store_n(&way->sequence, sequence + 2, __ATOMIC_RELEASE);
	return true;
}

void fragments_put(struct fragments *f, const struct lb_fragment_key *key, const struct lb_fragment *fragment)
{
	struct note note = {0};
	struct bucket *b;
	struct way *way;

	memcpy(note.word, key, sizeof(*key));
	b = bucket_of(f, &note);
	way = find(b, &note);
	memcpy(note.word + KEY_WORDS, fragment, sizeof(*fragment));
	for (int i = 0; i < WAYS && !(way && try_write(way, &note)); i++)
		way = &b->way[__atomic_fetch_add(&b->next, 1, __ATOMIC_RELAXED) % WAYS];
}
